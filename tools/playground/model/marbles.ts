/** A character of a diagram, or a group with its parentheses. */
export interface Marble {
  /** The column, which is the time in ms. */
  readonly at: number
  readonly text: string
}

/** The marbles of a diagram without spaces and times. */
export const marblesIn = (diagram: string): Marble[] =>
  [...diagram.matchAll(/\([^()]*\)|[^-]/gu)].map(({ 0: text, index: at }) => ({ at, text }))

/** A group takes a column for each character, so a marble within its width moves behind it. */
export const diagramOf = (marbles: readonly Marble[]): string =>
  marbles
    .toSorted((a, b) => a.at - b.at)
    .reduce((diagram, { at, text }) => diagram.padEnd(at, '-') + text, '')

export const lettersOf = (text: string): string[] => [...text.replace(/[()]/g, '')]

export const groupOf = (letters: readonly string[]): string =>
  letters.length === 1 ? letters[0]! : `(${letters.join('')})`

/** Joins the letters of each column to a group. */
export function grouped(letters: readonly Marble[]): Marble[] {
  const columns = [...new Set(letters.map(({ at }) => at))]
  const lettersAt = (at: number) => letters.filter((it) => it.at === at).map(({ text }) => text)
  return columns.map((at) => ({ at, text: groupOf(lettersAt(at)) }))
}

/** The last of some values in the order of time that is not after `at`. */
export const latest = <T extends { readonly at: number }>(
  values: readonly T[],
  at: number,
): T | undefined => values.findLast((value) => value.at <= at)
