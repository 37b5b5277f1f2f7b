/** The words of a command line. Without `--`, an operand that begins with a dash would count as an option. */
export const wordsOf = (
  verb: string,
  operands: readonly string[],
  flags: readonly string[],
): string[] =>
  operands.some((it) => it.startsWith('-'))
    ? [verb, ...flags, '--', ...operands]
    : [verb, ...operands, ...flags]
