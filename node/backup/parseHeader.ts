import type { Form } from '../machines/reducer/forms.ts'
import type { BackupHeader } from './types.ts'

/** A restore continues far above the index and the term of the backup, so they must leave room. */
const MAX_POSITION = 2 ** 52

const isCount = (value: unknown): boolean =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) <= MAX_POSITION

const isName = (value: unknown): boolean => typeof value === 'string' && value !== ''

const isConsumer = (value: unknown): boolean =>
  Array.isArray(value) && typeof value[0] === 'string' && isCount(value[1])

/** The fields that a restore relies on. */
const FIELDS: { readonly [Name in keyof BackupHeader]?: (value: unknown) => boolean } = {
  machine: (value) => value === 'reducer' || value === 'durable' || value === 'store',
  index: isCount,
  term: isCount,
  machineVersion: isCount,
  seal: (value) => value === undefined || isCount(value),
  now: (value) => value === undefined || isCount(value),
  waitingAfter: (value) => value === undefined || isCount(value),
  server: isName,
  createdAt: isName,
  consumers: (value) => Array.isArray(value) && value.every(isConsumer),
}

/** Throws if the text is no header. Keeps unknown fields, and fills in those that version 0.2 did not write. */
export function parseHeader(text: string): BackupHeader & { readonly form?: Form } {
  const defaults = { machine: 'store', machineVersion: 0, consumers: [] }
  const header: Record<string, unknown> = { ...defaults, ...(JSON.parse(text) as object) }
  for (const [name, isValid] of Object.entries(FIELDS))
    if (!isValid(header[name])) throw new TypeError(`the field ${name} is missing or invalid`)
  return header as unknown as BackupHeader
}
