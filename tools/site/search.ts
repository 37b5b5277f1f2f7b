// The options of MiniSearch, with which a whole question finds its answer.
// VitePress sends each function to the browser as text, so none may use a name from outside itself.

export const miniSearch = {
  options: {
    /** Gives "retries", "retried" and "retry" the same stem, in the pages and in a query. */
    processTerm: (term: string, field?: string): string | string[] => {
      const word = term.toLowerCase()
      const stem = word
        .replace(/(?<=..)ie[sd]$/, 'y')
        .replace(/(?<=..[^su])s$/, '')
        .replace(/(?<=[aeiouy].*)(?<=...)(?:(?<=([gmnpt]))\1)?(?:ing|(?<!e)ed)$/, '')
        .replace(/(?<=....)e$/, '')
      // A page's whole word stays in the index too, or a half-typed "runni" would find nothing.
      return field === undefined || stem === word ? stem : [stem, word]
    },
  },
  searchOptions: {
    /** Leaves out common English words, unless the query has no others. */
    tokenize: (query: string): string[] => {
      const common =
        /^(a|about|am|an|and|any|are|as|at|be|been|but|by|can|could|did|do|does|doesn|don|for|from|had|has|have|how|i|if|in|into|is|isn|it|its|me|my|of|on|or|our|s|should|so|t|than|that|the|their|them|then|there|these|they|this|to|was|we|were|what|when|where|which|who|why|will|with|would|you|your)$/i
      const words = query.split(/[\s\p{P}]+/u).filter((word) => word !== '')
      const rare = words.filter((word) => !common.test(word))
      return rare.length > 0 ? rare : words
    },
    // MiniSearch multiplies a section's score by the number of words that it matches.
    combineWith: 'OR' as const,
    // Only the last word can be unfinished.
    prefix: (_: string, index: number, words: string[]): boolean => index === words.length - 1,
    // In a short word, one other letter makes another word: "lock" and "look".
    fuzzy: (word: string): number => (word.length < 5 ? 0 : word.length < 8 ? 1 : 2),
    weights: { fuzzy: 0.2, prefix: 0.375 },
    boost: { title: 3, titles: 1, text: 2 },
    boostDocument: (id: string): number => {
      // Pages for contributors come after all others.
      if (/\/docs\/internals\/|\/CONTRIBUTING\./.test(id)) return 1e-6
      // The long tables and lists of these pages match some words of almost any question.
      return /\/docs\/(reference\/|changelog\/|#)|\/CHANGELOG\./.test(id) ? 0.5 : 1
    },
  },
}
