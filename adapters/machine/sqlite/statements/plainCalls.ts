import { argumentsAt, hasAt, hasOneAt, type Token } from './tokens.ts'

/** Leaves out what SQLite accepts in and after a call without effect, so that `random(*)` and `random(all)` read `random()`. */
export function withPlainCalls(tokens: readonly Token[]): Token[] {
  const idle = new Set<Token>()
  for (const [at, token] of tokens.entries()) {
    // As the name of a column, this word would make a call look like a table of `with`.
    if (hasAt(tokens, at - 1, 'as', 'materialized') && !hasAt(tokens, at + 1, '('))
      idle.add(tokens[at - 1]!)
    if (!hasAt(tokens, at - 1, '(')) continue
    const hasFiller = hasOneAt(tokens, at, ['*', 'all', 'distinct'])
    if (hasFiller) idle.add(token)
    if (!hasAt(tokens, at + Number(hasFiller), 'order', 'by')) continue
    const end = tokens.indexOf(
      argumentsAt(tokens, at - 2)
        .flat()
        .at(-1)!,
    )
    // A window has this form too, and can call functions.
    if (!hasOneAt(tokens, at - 2, ['over', 'as']))
      for (const it of tokens.slice(at, end + 1)) idle.add(it)
  }
  return tokens.filter((token) => !idle.has(token))
}
