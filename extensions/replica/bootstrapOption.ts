import { types } from 'node:util'
import { ConfigError } from 'rxraft'
import { checkCount } from './checks.ts'
import type { ReplicaOptions } from './options.ts'
import type { Settings } from './rules/state.ts'
import { MAX_ADDRESSES } from './rules/survey.ts'

type Options = Pick<ReplicaOptions<never, never, never>, 'bootstrap' | 'voters' | 'discover'>

/** What the option `bootstrap` allows a replica that starts now. Throws `ConfigError`. */
export function bootstrapOf(options: Options): Pick<Settings, 'bootstrap' | 'bootstrapUntil'> {
  const { discover, voters = 3, bootstrap = { until: undefined } } = options
  if (bootstrap === false) return { bootstrap }
  if (Object.keys(Object(bootstrap) as object).join() !== 'until') {
    checkCount('bootstrap', bootstrap as number, MAX_ADDRESSES, ', { until: DATE }, or false')
    return { bootstrap: bootstrap as number }
  }
  const { until } = bootstrap as { readonly until: unknown }
  // The same program runs without any variable on a laptop. Compose passes an unset variable as an empty one.
  if (until === undefined || until === '')
    return { bootstrap: discover === undefined && voters, bootstrapUntil: 'not set' }
  const date = dateOf(until)
  return { bootstrap: Date.now() < date.getTime() && voters, bootstrapUntil: date.toISOString() }
}

function dateOf(until: unknown): Date {
  const isDate = typeof until === 'string' ? isDateText(until) : types.isDate(until)
  const date = new Date(isDate ? (until as Date | string) : NaN)
  if (!Number.isNaN(date.getTime())) return date
  throw new ConfigError(
    'bootstrap.until',
    until,
    "a Date, or its text with a time zone, such as '2026-05-04T15:00Z'",
  )
}

/** JavaScript alone would also find a date in "3", "deploy 2099" and "2026-02-30", and read a time in the zone of each host. */
function isDateText(text: string): boolean {
  const day = /^\d{4}-\d\d-\d\d(?=$|[T ]\d\d:\d\d[\d:.]* ?(Z|UTC|GMT|[+-]\d\d))/.exec(text)?.[0]
  if (day === undefined) return / \d{4} \d\d:\d\d:\d\d GMT/.test(text)
  return String(new Date(day).toJSON()).startsWith(day)
}
