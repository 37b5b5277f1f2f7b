import { isInstance } from '../../../../lib/protocol/support/values.ts'
import { refuse, wellFormed, type Parsed, type Slot } from './parse.ts'
import { CLOCK_REMEDY } from './rules.ts'
import type { SqlRow, SqlValue } from '../types.ts'

/** Returns the value of each `?`. Drivers differ in what else they accept, and libsql aborts the process. */
export function bind(
  { sql, slots, arity }: Parsed,
  parameters: readonly unknown[],
  clockRemedy: string | undefined,
): SqlValue[] {
  const source = arity === 'named' ? parameters[0] : parameters
  if (arity !== 'named') {
    if (parameters.length !== arity)
      refuse(`expected ${arity} parameters, got ${parameters.length}`, sql)
  } else if (parameters.length !== 1 || typeof source !== 'object' || source === null) {
    refuse('expected one object with the named parameters', sql)
  }
  const values = new Array<SqlValue>(slots.length)
  for (let i = 0; i < slots.length; i++) {
    const slot = slots[i]!
    const given = (source as Record<Slot['key'], unknown>)[slot.key]
    const value = toSql(given)
    if (value === undefined) refuse(`${nameOf(slot)} ${faultOf(given)}`, sql)
    if (clockRemedy !== undefined && slot.forbidden?.test(textOf(value))) {
      refuse(`${nameOf(slot)} is "${textOf(value)}", which ${CLOCK_REMEDY}${clockRemedy}`, sql)
    }
    values[i] = value
  }
  return values
}

/** Some drivers bind `null` for an empty array without memory behind it. */
const EMPTY_BLOB = new Uint8Array(new ArrayBuffer(1), 0, 0)

function toSql(value: unknown): SqlValue | undefined {
  switch (typeof value) {
    case 'number':
      // Drivers bind every number as a real, so a text column would get "5.0".
      if (Number.isSafeInteger(value)) return BigInt(value)
      return Number.isNaN(value) ? undefined : value
    case 'string':
      return value.includes('\0') ? undefined : wellFormed(value)
    case 'bigint':
      return BigInt.asIntN(64, value) === value ? value : undefined
    default:
      if (isInstance(value, Uint8Array)) return value.length === 0 ? EMPTY_BLOB : value
      return value === null ? null : undefined
  }
}

function faultOf(value: unknown): string {
  switch (typeof value) {
    case 'boolean':
      return `is ${value}: pass 1 or 0`
    case 'undefined':
    case 'number':
      return `is ${value}: pass null for a missing value`
    case 'string':
      return 'contains U+0000, where SQLite ends a text: pass a Uint8Array'
    case 'bigint':
      return `is ${value}: expected at most 64 bits`
    default:
      return `is of type ${Object.prototype.toString.call(value).slice(8, -1)}: expected null, a number, a bigint, a string or a Uint8Array`
  }
}

const nameOf = ({ key }: Slot): string =>
  `parameter ${typeof key === 'number' ? key + 1 : `"${key}"`}`

export const textOf = (value: SqlValue): string =>
  isInstance(value, Uint8Array) ? new TextDecoder().decode(value) : String(value)

export function toRow(columns: readonly string[], values: readonly SqlValue[]): SqlRow {
  // Assigning this name would change the prototype.
  const row: SqlRow = columns.includes('__proto__') ? { ['__proto__']: null } : {}
  for (let i = 0; i < columns.length; i++) row[columns[i]!] = fromSql(values[i]!)
  return row
}

export function fromSql(value: SqlValue): SqlValue {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : value
  if (typeof value !== 'object' || value === null) return value
  // Two of the drivers return a `Buffer`, whose `toString` and `toJSON` differ.
  return new Uint8Array(value.buffer, value.byteOffset, value.length)
}
