import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { commonDate } from '../../../adapters/machine/sqlite/statements/commonDates.ts'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { drivers } from './support.ts'

const digits = (max: number, length = 2) => fc.nat(max).map((n) => String(n).padStart(length, '0'))
const joined = (...parts: (string | fc.Arbitrary<string>)[]) =>
  fc
    .tuple(...parts.map((it) => (typeof it === 'string' ? fc.constant(it) : it)))
    .map((all) => all.join(''))

const year = fc.oneof(
  digits(9999, 4),
  fc.constantFrom('1000', '1900', '1969', '2000', '2024', '9999'),
)
const day = joined(year, '-', digits(13), '-', digits(32))
const fraction = fc.oneof(
  fc.constantFrom('', '', '.5', '.999', '.9989999', '.9995', '.0005', '.'),
  joined('.', digits(999_999, 3)),
)
const clock = joined(digits(24), ':', digits(60), ':', digits(60), fraction)
const text = fc.oneof(
  day,
  joined(day, fc.constantFrom(' ', 'T'), clock, fc.constantFrom('', '', 'Z', '+02:00', '\n')),
)
const modifier = fc.oneof(
  joined(
    fc.constantFrom('', '+', '-'),
    fc.oneof(digits(30, 1), digits(1_200_000, 1)),
    fc.constantFrom(' second', ' minutes', ' hours', ' days', ' months', ' year'),
  ),
  fc.constantFrom('start of day', 'start of month', 'start of year', 'subsec', 'unixepoch'),
)
const time = fc.oneof(
  { weight: 4, arbitrary: fc.tuple(text) },
  fc.tuple(fc.bigInt(-(10n ** 11n), 3n * 10n ** 11n), fc.constant('unixepoch')),
)
const start = fc.constantFrom(
  ...['date', 'time', 'datetime', 'unixepoch', 'julianday'].map((name) => [name]),
  ...['%Y-%m', '%s', '%w %H.%M', '%f', '%', ''].map((format) => ['strftime', format]),
)

describe.each(drivers)('a date function with %s', (driver) => {
  it('has the result of SQLite wherever it does not ask SQLite', () => {
    const connection = loadDriver(driver).connect(':memory:')
    const numRuns = Number(process.env.SQLITE_RUNS ?? 2000)
    const calls = fc.sample(fc.tuple(start, time, fc.array(modifier, { maxLength: 2 })), {
      seed: 1,
      numRuns,
    })
    const common = calls.flatMap(([[name, ...format], given, modifiers]) => {
      const values = [...format, ...given, ...modifiers]
      const result = commonDate(name!, values)
      return result === undefined ? [] : { name: name!, values, result }
    })
    expect(common.length).toBeGreaterThan(numRuns / 10)
    for (const { name, values, result } of common) {
      const sql = `select ${name}(${values.map(() => '?').join()})`
      expect(result, `${name}(${values.join()})`).toBe(connection.prepare(sql).rows(values)[0]![0])
    }
  })
})

it.each([[[]], [['now']], [['2020-01-01', 'localtime']], [['2020-01-01', 'utc']]])(
  'leaves the present and time zones to the rules: %j',
  (values) => expect(commonDate('date', values)).toBeUndefined(),
)
