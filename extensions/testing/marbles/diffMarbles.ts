/** Shortest run of empty columns that is printed as a time. */
const MIN_QUIET_COLUMNS = 24

/**
 * Prints two diagrams one above the other, with a caret below the first difference. Returns `undefined` if
 * they are equal, apart from time at their ends.
 *
 * ```
 *   expected  '----a---------b'
 *   but was   '----a-----------b'
 *                            ^
 * ```
 */
export function diffMarbles(expected: string, actual: string): string | undefined {
  const length = Math.max(expected.replace(/-+$/, '').length, actual.replace(/-+$/, '').length)
  const [one, other] = [expected, actual].map((diagram) =>
    diagram.slice(0, length).padEnd(length, '-'),
  )
  if (one === other) return undefined
  const rows = shorten(one!, other!)
  return [`  expected  '${rows[0]}'`, `  but was   '${rows[1]}'`, `             ${rows[2]}`].join(
    '\n',
  )
}

/** Replaces long runs of empty columns by their time, in both diagrams. */
function shorten(one: string, other: string): readonly [string, string, string] {
  const rows: [string, string, string] = ['', '', '']
  const first = [...one].findIndex((character, i) => character !== other[i])
  for (let i = 0; i < one.length;) {
    const quiet = Math.min(quietColumns(one, i), quietColumns(other, i))
    if (quiet >= MIN_QUIET_COLUMNS) {
      const time = `${rows[0] === '' ? '' : ' '}${quiet}ms `
      rows[0] += time
      rows[1] += time
      if (i < first) rows[2] += ' '.repeat(time.length)
      i += quiet
    } else {
      rows[0] += one[i]!
      rows[1] += other[i]!
      if (i <= first) rows[2] += i === first ? '^' : ' '
      i++
    }
  }
  return rows
}

const quietColumns = (picture: string, from: number): number => picture.slice(from).search(/[^-]|$/)
