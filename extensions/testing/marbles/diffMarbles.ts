/** The characters of a diagram, from left to right. A column without a mark is empty, and costs nothing. */
export type Marks = readonly (readonly [column: number, character: string])[]

/** Shortest run of empty columns that is printed as a time. */
const MIN_QUIET_COLUMNS = 24

/** A terminal wraps wider diagrams, so the error also names the column of the difference. */
const LINE_WIDTH = 100

/** Nobody pastes a wider diagram, so the error prints none. */
const MAX_WIDTH = 10_000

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
  const first = marked.find(isDifferent)
  if (first === undefined) return undefined
  const cells = withQuietColumns(marked.slice(0, MAX_WIDTH + 1)).map(spaced)
  const { length } = textOf(cells, 1)
  const where = `  the first difference is at ${first[0]} ms: ${first[2]} in place of ${first[1]}`
  if (length > MAX_WIDTH) return `${where}. The diagrams are too long to print`
  const indent = ' '.repeat(textOf(cells.slice(0, cells.findIndex(isDifferent)), 1).length)
  return [
    `  expected  '${textOf(cells, 1)}'`,
    `  but was   '${textOf(cells, 2)}'`,
    `             ${indent}^`,
    ...(length > LINE_WIDTH ? [where] : []),
  ].join('\n')
}

const isDifferent = ([, one, other]: Cell): boolean => one !== other

/** Fills the gaps between marks with dashes, or a long gap with its time. */
function withQuietColumns(marked: readonly Cell[]): Cell[] {
  const cells: Cell[] = []
  let next = 0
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

/** Gives both rows the same width, and keeps the marbles `5` and `s` from reading as a time. */
function spaced(cell: Cell, i: number, cells: readonly Cell[]): Cell {
  const isLikeTime = (row: 1 | 2): boolean => /^\d[ms]$/.test(`${cells[i - 1]?.[row]}${cell[row]}`)
  const gap = isLikeTime(1) || isLikeTime(2) ? ' ' : ''
  const width = Math.max(cell[1].length, cell[2].length)
  return [cell[0], gap + cell[1].padEnd(width), gap + cell[2].padEnd(width)]
}

const textOf = (cells: readonly Cell[], row: 1 | 2): string =>
  cells.map((cell) => cell[row]).join('')
