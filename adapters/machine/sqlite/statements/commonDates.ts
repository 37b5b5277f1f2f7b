// Computes the common calls of SQLite's date functions, because asking SQLite from within a function takes microseconds.
// Logs replay with these results, so only what all versions of SQLite agree on belongs here.
import type { SqlValue } from '../types.ts'

/** Versions round a fraction differently if it is near the next second. */
const ISO =
  /^[1-9]\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])(?:[ T](?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.(?!999\d)\d{1,9})?Z?)?$/
const BELOW_MILLISECONDS = /\.\d{4}/
const SHIFT = /^([+-]?\d{1,6}) (second|minute|hour|day|month|year)s?$/
const UNITS: Readonly<Record<string, number>> = { second: 1e3, minute: 6e4, hour: 36e5, day: 864e5 }
const [FIRST, END] = [Date.UTC(1000, 0), Date.UTC(10_000, 0)]
const JULIAN_EPOCH = 210_866_760_000_000

const twoDigitsAt = (text: string, at: number): number =>
  10 * text.charCodeAt(at) + text.charCodeAt(at + 1) - 11 * '0'.charCodeAt(0)

const monthOf = (text: string, later = 0): number =>
  Date.UTC(100 * twoDigitsAt(text, 0) + twoDigitsAt(text, 2), twoDigitsAt(text, 5) - 1 + later)

/** Versions differ on a day that its month lacks. */
function isIso(value: SqlValue | undefined): value is string {
  if (typeof value !== 'string' || !ISO.test(value)) return false
  const day = twoDigitsAt(value, 8)
  return day <= 28 || monthOf(value) + day * UNITS.day! <= monthOf(value, 1)
}

function millisOf(iso: string): number {
  const midnight = monthOf(iso) + (twoDigitsAt(iso, 8) - 1) * UNITS.day!
  if (iso.length === 10) return midnight
  const seconds = 3600 * twoDigitsAt(iso, 11) + 60 * twoDigitsAt(iso, 14) + twoDigitsAt(iso, 17)
  const fraction = iso[19] === '.' ? iso.slice(20, 23).replace('Z', '').padEnd(3, '0') : 0
  return midnight + 1000 * seconds + Number(fraction)
}

function modified(millis: number, modifier: SqlValue): number {
  if (typeof modifier !== 'string') return NaN
  const [, count, unit = ''] = SHIFT.exec(modifier) ?? []
  if (unit in UNITS) return millis + Number(count) * UNITS[unit]!
  const date = new Date(millis)
  if (unit === 'month') return date.setUTCMonth(date.getUTCMonth() + Number(count))
  if (unit === 'year') return date.setUTCFullYear(date.getUTCFullYear() + Number(count))
  if (modifier === 'start of day') return date.setUTCHours(0, 0, 0, 0)
  if (modifier === 'start of month') return Date.UTC(date.getUTCFullYear(), date.getUTCMonth())
  return modifier === 'start of year' ? Date.UTC(date.getUTCFullYear(), 0) : NaN
}

const isInRange = (millis: number): boolean => millis >= FIRST && millis < END

/** Milliseconds since 1970, for the time at `place` and its modifiers. */
function momentOf(values: readonly SqlValue[], place: number): number | undefined {
  const value = values[place]
  const isUnix = typeof value === 'bigint' && values[place + 1] === 'unixepoch'
  let millis = isUnix ? 1000 * Number(value) : isIso(value) ? millisOf(value) : NaN
  for (let i = place + (isUnix ? 2 : 1); i < values.length && isInRange(millis); i++)
    millis = modified(millis, values[i]!)
  return isInRange(millis) ? millis : undefined
}

const PADDED = Array.from({ length: 60 }, (_, n) => String(n).padStart(2, '0'))

const FIELDS = new Map<string, (date: Date) => string | number>([
  ['Y', (date) => date.getUTCFullYear()],
  ['m', (date) => PADDED[date.getUTCMonth() + 1]!],
  ['d', (date) => PADDED[date.getUTCDate()]!],
  ['H', (date) => PADDED[date.getUTCHours()]!],
  ['M', (date) => PADDED[date.getUTCMinutes()]!],
  ['S', (date) => PADDED[date.getUTCSeconds()]!],
  ['w', (date) => date.getUTCDay()],
  ['s', (date) => Math.floor(date.getTime() / 1000)],
])

const dayOf = (date: Date): string =>
  `${date.getUTCFullYear()}-${PADDED[date.getUTCMonth() + 1]!}-${PADDED[date.getUTCDate()]!}`

const timeOf = (date: Date): string =>
  `${PADDED[date.getUTCHours()]!}:${PADDED[date.getUTCMinutes()]!}:${PADDED[date.getUTCSeconds()]!}`

function formatted(format: SqlValue | undefined, date: Date): string | undefined {
  if (typeof format !== 'string' || !/^[ -~]+$/.test(format)) return undefined
  let text = ''
  for (let i = 0; i < format.length; i++) {
    const part = format[i] === '%' ? FIELDS.get(format[++i] ?? '')?.(date) : format[i]
    if (part === undefined) return undefined
    text += part
  }
  return text
}

/** The result of a date function. `undefined` if the call is uncommon, or reads the present or a time zone. */
export function commonDate(name: string, values: readonly SqlValue[]): SqlValue | undefined {
  const [first] = values
  if (values.length === 1 && first === null) return null
  if (values.length === 1 && name === 'date') return isIso(first) ? first.slice(0, 10) : undefined
  const millis = momentOf(values, name === 'strftime' ? 1 : 0)
  if (millis === undefined) return undefined
  const date = new Date(millis)
  switch (name) {
    case 'date':
      return dayOf(date)
    case 'time':
      return timeOf(date)
    case 'datetime':
      return `${dayOf(date)} ${timeOf(date)}`
    case 'strftime':
      return formatted(first, date)
    case 'unixepoch':
      return BigInt(Math.floor(millis / 1000))
    case 'julianday':
      return BELOW_MILLISECONDS.test(String(first))
        ? undefined
        : (millis + JULIAN_EPOCH) / UNITS.day!
    default:
      return undefined
  }
}
