/** The characters of a diagram, from left to right. A column without a mark is empty, and costs nothing. */
export type Marks = readonly (readonly [column: number, character: string])[]

/** Shortest run of empty columns that is printed as a time. */
const MIN_QUIET_COLUMNS = 24

/** A diagram that prints wider than this is cut to the part around its first difference. */
const MAX_WIDTH = 200

/** What both diagrams print from a column on: a character each, or the same time. */
type Cell = readonly [column: number, expected: string, actual: string]

/**
 * Prints two diagrams one above the other, with a caret below the first difference. Returns `undefined` if
 * they are equal.
 *
 * ```
 *   expected  '----a---------b'
 *   but was   '----a-----------b'
 *                            ^
 * ```
 */
export function diffMarbles(expected: Marks, actual: Marks): string | undefined {
  const rows = [new Map(expected), new Map(actual)] as const
  const marked = [...new Set([...rows[0].keys(), ...rows[1].keys()])]
    .sort((a, b) => a - b)
    .map((column): Cell => [column, rows[0].get(column) ?? '-', rows[1].get(column) ?? '-'])
    .filter(([, one, other]) => one !== '-' || other !== '-')
  const first = marked.findIndex(isDifferent)
  if (first < 0) return undefined
  // Each mark takes a character at least, so no others can be printed.
  const from = Math.max(0, first - MAX_WIDTH)
  const start = from === 0 ? 0 : marked[from]![0]
  return print(withQuietColumns(marked.slice(from, first + MAX_WIDTH + 1), start))
}

const isDifferent = ([, one, other]: Cell): boolean => one !== other

/** Fills the gaps between marks with dashes, or a long gap with its time. */
function withQuietColumns(marked: readonly Cell[], start: number): Cell[] {
  const cells: Cell[] = []
  let next = start
  for (const cell of marked) {
    const quiet = cell[0] - next
    const time = `${next === 0 ? '' : ' '}${quiet}ms `
    if (quiet >= MIN_QUIET_COLUMNS) cells.push([next, time, time])
    else for (; next < cell[0]; next++) cells.push([next, '-', '-'])
    cells.push(cell)
    next = cell[0] + 1
  }
  return cells
}

function print(cells: readonly Cell[]): string {
  const first = cells.findIndex(isDifferent)
  const isWhole = textOf(cells, 1).length <= MAX_WIDTH
  const from = isWhole ? 0 : first - fitting(cells.slice(0, first).reverse())
  const to = isWhole ? cells.length : first + fitting(cells.slice(first))
  const shown = cells.slice(from, to)
  const before = from === 0 ? '' : `… ${shown[0]![0]}ms `
  const after = to === cells.length ? '' : ' …'
  const indent = ' '.repeat(before.length + textOf(cells.slice(from, first), 1).length)
  return [
    `  expected  '${before}${textOf(shown, 1)}${after}'`,
    `  but was   '${before}${textOf(shown, 2)}${after}'`,
    `             ${indent}^`,
  ].join('\n')
}

const textOf = (cells: readonly Cell[], row: 1 | 2): string =>
  cells.map((cell) => cell[row]).join('')

/** Characters that a cut diagram keeps on each side of its first difference. */
const CONTEXT_WIDTH = 40

/** How many of the first cells fit into `CONTEXT_WIDTH`. */
function fitting(cells: readonly Cell[]): number {
  let width = 0
  const beyond = cells.findIndex(([, text]) => (width += text.length) > CONTEXT_WIDTH)
  return beyond < 0 ? cells.length : beyond
}
