import { ConfigError } from '../protocol/errors.ts'
import { isPlainObject } from '../protocol/support/values.ts'
import type { Row } from './row.ts'

/**
 * Throws `ConfigError` for options that a call has no place for. A call without parameters may be a callback, which
 * gets any value.
 */
export function refuseOptions(name: string, row: Row, values: readonly unknown[]): void {
  const { takes = 0, hasOptions, hasComparer } = row
  const given = values[hasComparer ? takes - 1 : takes]
  if (
    hasOptions ||
    takes === 0 ||
    typeof given !== 'object' ||
    given === null ||
    !isPlainObject(given)
  )
    return
  const [option] = Object.keys(given)
  if (option === undefined) return
  const advice = hasComparer ? 'give the function isEqual in their place' : 'remove them'
  throw new ConfigError(
    `an option of ${name}`,
    option,
    `left out, because this call has no options: ${advice}`,
  )
}

/** Says what a call would ignore among its arguments. It names no value, which may be a secret. */
export function findIgnored(
  { takes = 0, hasOptions, hasComparer }: Row,
  values: readonly unknown[],
): string | undefined {
  const options = hasOptions && values[takes]
  if (options !== undefined && options !== null) {
    if (typeof options !== 'object')
      return `ignores the ${typeof options} in the place of its options: give an object`
    if (options instanceof AbortSignal)
      return 'ignores the signal in the place of its options: write { signal }'
  }
  const isEqual = hasComparer && values[takes - 1]
  // A listener passes a symbol, perhaps through the application's wrapper of a node.
  if (isEqual !== null && !['undefined', 'function', 'symbol'].includes(typeof isEqual))
    return `ignores the ${typeof isEqual} in the place of isEqual: give a function, or nothing`
  const count = hasOptions ? takes + 1 : takes
  for (let i = count; i < values.length; i++) {
    if (values[i] === undefined) continue
    return `ignores its argument number ${i + 1}: it takes ${count || 'none'}. As a callback, wrap it in an arrow function`
  }
  return undefined
}
