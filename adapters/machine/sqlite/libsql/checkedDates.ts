// Rewrites SQL so that it fails where a date function would read the clock or the time zone.
import { isCallAt } from '../statements/functions.ts'
import { withPlainCalls } from '../statements/plainCalls.ts'
import { DATE_FUNCTIONS } from '../statements/rules.ts'
import { argumentsAt, hasAt, statementsOf, type Token } from '../statements/tokens.ts'

const TIMES = ['now', 'subsec', 'subsecond']
const ZONES = ['localtime', 'utc']

/** A failed check has this in its error. */
export const CHECK_FAILED = '_rxraft_clock'

/** An argument of a date function whose value only a run can tell. */
export interface Input {
  readonly tokens: readonly Token[]
  readonly forbidden: readonly string[]
  /** The whole call, without the names of tables. */
  readonly call: string
}

export function inputsIn(sql: string): Input[] {
  const tokens = withPlainCalls(statementsOf(sql).flat())
  return tokens.flatMap(({ text: name }, at) => {
    const place = DATE_FUNCTIONS.get(name)
    if (place === undefined || !isCallAt(tokens, at)) return []
    const given = argumentsAt(tokens, at)
    const call = [name, ...given.map(unqualified)].join()
    return given
      .slice(place)
      .map((tokens, i) => ({
        tokens,
        call,
        forbidden: i === 0 || name === 'timediff' ? TIMES : ZONES,
      }))
      .filter((input) => !isHarmless(input))
  })
}

const unqualified = (tokens: readonly Token[]): string =>
  tokens
    .flatMap(({ text }, at) => (hasAt(tokens, at, '.') || hasAt(tokens, at + 1, '.') ? [] : text))
    .join(' ')

function isHarmless({ tokens, forbidden }: Input): boolean {
  const { kind, text } = tokens[0]!
  if (tokens.length > 1) return false
  return kind === 'string' ? !forbidden.includes(text) : kind === 'word' && /^\d/.test(text)
}

/** Puts a check around each of these inputs. `sql` has `?` for every parameter. */
export function withChecks(sql: string, inputs: readonly Input[]): string {
  let count = 0
  // An input is repeated, so its parameters need numbers.
  const pieces = statementsOf(sql)
    .flat()
    .map(({ kind, start, end }, at, all) => {
      const text = sql.slice(all[at - 1]?.end ?? start, end) + (kind === 'parameter' ? ++count : '')
      return { start, text, before: '', after: '' }
    })
  for (const { tokens, forbidden } of inputs) {
    const own = pieces.filter(
      ({ start }) => start >= tokens[0]!.start && start < tokens.at(-1)!.end,
    )
    const list = forbidden.map((text) => `'${text}'`).join()
    // Like a date function, `substr` ends a text at a zero. Outside a trigger, SQL has no `raise`.
    own[0]!.before = ' iif(lower(substr(cast(('
    own.at(-1)!.after =
      `) as text), 1, 10)) in (${list}), json_extract('{}', '${CHECK_FAILED}'), ${own.map(({ text }) => text).join('')})`
  }
  return pieces.map(({ before, text, after }) => before + text + after).join('')
}
