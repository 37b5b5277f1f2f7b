// The checks of single values, which the declarations in `options.ts` choose from.

import { ConfigError } from '../protocol/errors.ts'
import { MAX_TIMER_MS } from '../support/deadlines.ts'

/** Options of a program that TypeScript did not check. */
export type UncheckedOptions = Readonly<Record<string, unknown>>

export interface Check {
  /** Throws `ConfigError` if the option of this name is invalid. */
  readonly assert: (options: UncheckedOptions, name: string) => void
  /** What the reference says about valid values, where the type does not say it all. */
  readonly range?: string | readonly [min: number, max: number]
}

export const KIB = 1024
export const MIB = 1024 * KIB
export const GIB = 1024 * MIB

export function assertOption(
  option: string,
  value: unknown,
  holds: boolean,
  expected: string,
): void {
  if (!holds) throw new ConfigError(option, value, expected)
}

export const isName = (value: unknown): value is string =>
  typeof value === 'string' && value.length > 0

export const isNumber = (value: unknown): value is number =>
  typeof value === 'number' && !Number.isNaN(value)

export const has = (value: unknown, method: string): boolean =>
  typeof (value as Record<string, unknown> | null | undefined)?.[method] === 'function'

/** Writes 60000 as `60,000`, without `Intl`, which is slow to load. */
export const grouped = (count: number): string => String(count).replace(/\B(?=(\d{3})+$)/g, ',')

/** A check whose error ends with "it should be" and `expected`. */
export const value = (expected: string, holds: (value: unknown) => boolean): Check => ({
  assert: (options, name) => assertOption(name, options[name], holds(options[name]), expected),
})

export const withMethods = (expected: string, ...methods: string[]): Check =>
  value(expected, (it) => methods.every((method) => has(it, method)))

export const between = (min: number, max: number, unit = ''): Check => ({
  ...value(`from ${min} to ${grouped(max)}${unit}`, (it) => isNumber(it) && it >= min && it <= max),
  range: [min, max],
})

export const whole = (min: number, max = Number.MAX_SAFE_INTEGER): Check => ({
  ...value(
    `a whole number from ${min} to ${max}`,
    (it) => isNumber(it) && Number.isSafeInteger(it) && it >= min && it <= max,
  ),
  range: [min, max],
})

export const aBoolean = value('true or false', (it) => typeof it === 'boolean')

export const aFunction = value('a function', (it) => typeof it === 'function')

export const anObservable = withMethods('an Observable', 'subscribe')

export const aTimeout: Check = {
  ...value(
    `more than 0 and at most ${MAX_TIMER_MS} ms, or Infinity`,
    (it) => isNumber(it) && it > 0 && (it <= MAX_TIMER_MS || it === Infinity),
  ),
  range: `above 0 to ${grouped(MAX_TIMER_MS)}, or \`Infinity\``,
}

const isIndex = (index: unknown): boolean => Number.isSafeInteger(index) && Number(index) > 0

export const indexesOrFind = value(
  "indexes of entries, such as [52], or 'find'",
  (it) => it === 'find' || (Array.isArray(it) && it.every(isIndex)),
)
