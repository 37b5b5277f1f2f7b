import type { Batch } from '../../../lib/protocol/batch.ts'
import { StorageError } from '../../../lib/protocol/errors.ts'
import { readU32, readU53, writeU32, writeU64 } from '../../../lib/protocol/support/integers.ts'
import { crc32 } from '../../../lib/support/crc32.ts'
import { CODE_OF_KIND, KIND_OF_CODE } from '../../bytes/entryKinds.ts'
import { READ_RULE } from './checkedStore.ts'
import type { KeyValueStore, StoredPair } from './keyValueStore.ts'

// Keys and values of a storage in a database. docs/internals/file-format.md lists them.

/** The changes of one write. A later change of a key replaces an earlier one. */
export type Changes = Map<string, Uint8Array | undefined>

const FORMAT = 1
/** A CRC-32 of the rest, and the format. */
const HEADER_BYTES = 5
/** Term, count and kind. */
const BATCH_BYTES = 13
const DIGITS = 16

/** Keys sort as their numbers do. */
export const keyOf = (prefix: string, number: number): string =>
  prefix + String(number).padStart(DIGITS, '0')

export const numberOf = (key: string): number => Number(key.slice(-DIGITS))

export const readAll = (store: KeyValueStore, prefix: string) =>
  store.read(keyOf(prefix, 0), keyOf(prefix, Number.MAX_SAFE_INTEGER))

export const damaged = (problem: string): StorageError =>
  new StorageError(
    `the database of the log is damaged: ${problem}. Replace this server by one with another id and an empty database. ` +
      `If you have written the store for \`storageOn\`, check it before that: ${READ_RULE}`,
  )

/** Copies the bytes into a record with a checksum. */
export function seal(head: Uint8Array, body: Uint8Array = new Uint8Array(0)): Uint8Array {
  const record = new Uint8Array(HEADER_BYTES + head.length + body.length)
  record[4] = FORMAT
  record.set(head, HEADER_BYTES)
  record.set(body, HEADER_BYTES + head.length)
  writeU32(record, 0, crc32(record.subarray(4)))
  return record
}

function unseal([key, record]: StoredPair): Uint8Array {
  if (record.length < HEADER_BYTES || readU32(record, 0) !== crc32(record.subarray(4))) {
    throw damaged(`the value of ${key} does not match its checksum`)
  }
  if (record[4] !== FORMAT) {
    throw new StorageError(
      `${key} has format ${record[4]!}: open it with a later version of rxraft`,
    )
  }
  return new Uint8Array(record.buffer, record.byteOffset, record.length).subarray(HEADER_BYTES)
}

export async function readRecord(
  store: KeyValueStore,
  key: string,
): Promise<Uint8Array | undefined> {
  for await (const pair of await store.read(key, key)) return unseal(pair)
  return undefined
}

export const sealJson = (value: object): Uint8Array =>
  seal(new TextEncoder().encode(JSON.stringify(value)))

export async function readJson<T>(store: KeyValueStore, key: string): Promise<T | undefined> {
  for await (const pair of await store.read(key, key)) return unsealJson<T>(pair)
  return undefined
}

export const unsealJson = <T>(pair: StoredPair): T =>
  JSON.parse(new TextDecoder().decode(unseal(pair))) as T

export function sealBatch({ term, count, kind, bytes }: Batch): Uint8Array {
  const head = new Uint8Array(BATCH_BYTES)
  writeU64(head, 0, term)
  writeU32(head, 8, count)
  head[12] = CODE_OF_KIND[kind]
  return seal(head, bytes)
}

export function unsealBatch(pair: StoredPair): Batch {
  const [key] = pair
  const bytes = unseal(pair)
  const kind = KIND_OF_CODE.get(bytes[12])
  if (kind === undefined) {
    throw new StorageError(
      `${key} has entries of an unknown kind: open it with a later version of rxraft`,
    )
  }
  const [term, count] = [readU53(bytes, 0), readU32(bytes, 8)]
  return { index: numberOf(key), term, kind, count, bytes: bytes.subarray(BATCH_BYTES) }
}
