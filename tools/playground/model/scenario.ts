import { lettersOf, marblesIn } from './marbles.ts'

export type Size = 3 | 5

const SERVER_ROWS = ['crash', 'restart', 'slow', 'snapshot', 'add', 'remove'] as const

/** A row such as `to-a` has the commands that are proposed at that server. */
export type RowName = 'network' | 'cuts' | (typeof SERVER_ROWS)[number] | `to-${string}`

export type Rows = Readonly<Partial<Record<RowName, string>>>

/** All that happens to a cluster. Each diagram has a column for each ms, and ends with a marble. */
export interface Scenario {
  readonly size: Size
  readonly rows: Rows
}

/** Input that makes no scenario. The message is for the visitor. */
export class BadScenario extends Error {
  constructor(
    message: string,
    readonly row?: string,
  ) {
    super(message)
  }
}

/** How long a slow disk takes for a request. */
export const SLOW_MS = 5
const MAX_COLUMNS = 200
/** Keeps a run short enough to repeat it for each key that the visitor types. */
const MAX_LETTERS = 200
const MIN_LENGTH = 60
/** The time that a cluster gets to react to the last marble. */
const AFTERMATH = 15

const LETTERS = 'abcdef'

/** The server that is no member at the start, and runs only if the row `add` names it. */
export const newcomerOf = (size: Size): string => LETTERS[size]!

export const joiningOf = ({ size, rows }: Scenario): string[] =>
  rows.add?.includes(newcomerOf(size)) ? [newcomerOf(size)] : []

export const idsOf = (scenario: Scenario): string[] => [
  ...LETTERS.slice(0, scenario.size),
  ...joiningOf(scenario),
]

export const rowNamesOf = (scenario: Scenario): RowName[] => [
  'network',
  'cuts',
  ...SERVER_ROWS,
  ...idsOf(scenario).map((id) => `to-${id}` as const),
]

export const usedRowsOf = (scenario: Scenario): RowName[] =>
  rowNamesOf(scenario).filter((name) => scenario.rows[name] !== undefined)

const LABELS: Rows = { slow: 'slow disk', add: 'add voter', remove: 'remove voter' }

export const labelOf = (name: RowName): string => LABELS[name] ?? name.replace('to-', 'propose at ')

export function lengthOf({ rows }: Scenario): number {
  const last = Math.max(0, ...Object.values(rows).map((diagram = '') => diagram.length))
  return Math.max(MIN_LENGTH, 10 * Math.ceil((last + AFTERMATH) / 10))
}

/** Reads diagrams as people type them. Throws `BadScenario`. */
export function scenarioOf(size: Size, texts: Readonly<Partial<Record<string, string>>>): Scenario {
  const diagrams = Object.entries(texts).map(([name, text = '']) => [name, columnsOf(name, text)])
  const rows = Object.fromEntries(diagrams.filter(([, diagram]) => diagram !== '')) as Rows
  const scenario = { size, rows }
  const names = rowNamesOf(scenario)
  for (const [name, diagram] of Object.entries(rows) as [RowName, string][]) {
    if (!names.includes(name)) {
      throw new BadScenario(`There is no row ${quote(name)}. The rows are ${names.join(', ')}.`)
    }
    const { pattern, expected } = syntaxOf(name, scenario)
    const bad = marblesIn(diagram).find(({ text }) => !pattern.test(text))
    if (bad === undefined) continue
    const found = `The row “${labelOf(name)}” has ${quote(bad.text)} at ${bad.at} ms.`
    throw new BadScenario(`${found} Expected ${expected}.`, name)
  }
  const letters = Object.values(rows)
    .join('')
    .replace(/[^a-z]/gi, '').length
  if (letters <= MAX_LETTERS) return scenario
  throw new BadScenario(`The rows have ${letters} letters. Expected at most ${MAX_LETTERS}.`)
}

/** What a row may contain. */
export function syntaxOf(name: RowName, scenario: Scenario): { pattern: RegExp; expected: string } {
  const ids = idsOf(scenario)
  const known = name === 'add' ? [...LETTERS.slice(0, scenario.size + 1)] : ids
  const server = `[${known.join('')}]`
  const range = `a to ${known.at(-1)!}`
  const list = (item: string) => `\\(${item}(\\|${item})*\\)`
  const syntax = (source: string, expected: string) => ({
    pattern: new RegExp(`^(?:${source})$`),
    expected,
  })
  switch (name) {
    case 'network':
      return syntax(
        `h|(?!.*(${server}).*\\1)${list(`${server}+`)}`,
        `groups such as (a|${ids.slice(1).join('')}) that name each of ${range} at most once, or h to heal`,
      )
    case 'cuts':
      return syntax(
        `h|${list(`${server}+>${server}+`)}`,
        `directions among ${range} that lose messages, such as (a>b|b>a), or h to heal`,
      )
    case 'slow':
      return syntax(
        `h|${server}|\\(${server}+\\)`,
        `the servers from ${range} whose disks take ${SLOW_MS} ms, such as c or (bc), or h for none`,
      )
    default:
      return name.startsWith('to-')
        ? syntax('[a-zA-Z]|\\([a-zA-Z]+\\)', 'a letter as a command, or a group such as (xy)')
        : syntax(`${server}|\\(${server}+\\)`, `a server from ${range}, or a group such as (ab)`)
  }
}

/** The commands of all servers. */
export const commandsOf = (scenario: Scenario): string[] =>
  idsOf(scenario)
    .flatMap((id) => marblesIn(scenario.rows[`to-${id}`] ?? ''))
    .flatMap(({ text }) => lettersOf(text))

/** Quotes the beginning of a visitor's text. */
export function quote(text: string): string {
  const characters = [...text.replace(/[\p{C}\u2028\u2029]/gu, '\ufffd')]
  return `“${characters.slice(0, 30).join('')}${characters.length > 30 ? '…' : ''}”`
}

/** Drops spaces, and turns times such as `10ms` into columns. Phones type a long dash for two short ones. */
function columnsOf(name: string, text: string): string {
  const columns = (word: string): string => {
    const [, count, unit] = /^(\d+)(ms|s)$/.exec(word) ?? []
    if (count === undefined) return word.replaceAll('—', '--').replaceAll('–', '-')
    return '-'.repeat(Math.min(Number(count) * (unit === 's' ? 1000 : 1), MAX_COLUMNS))
  }
  const whole = text.split(/\s+/).map(columns).join('')
  const diagram = whole.slice(0, whole.split('').findLastIndex((it) => it !== '-') + 1)
  if (diagram.length <= MAX_COLUMNS) return diagram
  const message = `The row ${quote(name)} is too long. Its marbles must end within ${MAX_COLUMNS} ms.`
  throw new BadScenario(message, name)
}
