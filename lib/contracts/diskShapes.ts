import { InvariantError } from '../protocol/errors.ts'
import type { ChunkRead, DiskEvent, DiskRequest, Loaded } from '../protocol/storage.ts'
import { batches, members, opaqueBatches } from './logShapes.ts'
import { bytes, byType, integer, listOf, nullable, optional, record, text } from './shape.ts'
import { typeOf, type Shape } from './shape.ts'

const POSITION = { index: integer, term: integer }
const BALLOT = { term: integer, vote: nullable(text) }
const IDENTITY = { id: nullable(text), server: text, initialMembers: members }

const snapshot = record({ ...POSITION, members })

const json: Shape = (value) => {
  try {
    return text(value) ?? record({})(JSON.parse(value as string))
  } catch {
    return ' is not the JSON that was saved'
  }
}

/** The reader would ask for the same offset for ever. */
const unlessAdvancing = (chunk: ChunkRead) =>
  chunk.bytes?.length === 0 && !chunk.isLast ? '.bytes are empty before the last chunk' : undefined

function unlessConsecutive({ batches, snapshot }: Loaded): string | undefined {
  let next = snapshot ? batches[0]?.index : 1
  for (const { index, count } of batches) {
    if (index !== next) return `.batches have entry ${index} in the place of entry ${next!}`
    next = index + count
  }
  return undefined
}

const event = byType({
  restored: record(
    {
      ...BALLOT,
      batches,
      snapshot: optional(snapshot),
      identity: optional(record({ ...IDENTITY, findings: nullable(json) })),
      failed: optional(listOf(integer)),
    },
    unlessConsecutive,
  ),
  saved: record({ sequence: integer, term: integer }),
  chunkWritten: record({ index: integer, end: integer }),
  chunkRefused: record({ index: integer }),
  chunkRead: record(
    {
      reader: text,
      index: integer,
      offset: integer,
      bytes: optional(bytes),
      checksum: nullable(integer),
    },
    unlessAdvancing,
  ),
  space: record({}),
  // A wrong notice is no reason to stop a server.
  notice: record({}),
} satisfies Record<DiskEvent['type'], Shape>)

const request = byType({
  save: record({
    ...BALLOT,
    sequence: integer,
    batches: opaqueBatches,
    reset: optional(record(POSITION)),
    identity: optional(record(IDENTITY)),
    failed: optional(listOf(integer)),
  }),
  writeChunk: record({ mark: snapshot, offset: integer, bytes }),
  readChunk: record({ reader: text, index: integer, offset: integer }),
  forget: record({ before: integer }),
} satisfies Record<DiskRequest['type'], Shape>)

function check(shape: Shape, value: unknown, what: string, advice: string): void {
  const fault = shape(value)
  if (fault === undefined) return
  const name = /^\.(?!type )/.test(fault) ? (typeOf(value) as string) : 'value'
  throw new InvariantError(`${what}: ${name}${fault}. ${advice}`)
}

/** Throws `InvariantError` unless a node can read this event. */
export const checkDiskEvent = (value: unknown): void =>
  check(
    event,
    value,
    'the storage has emitted an invalid event',
    'Correct the storage or the operator after it, and test them with `storageLaws`',
  )

/** Throws `InvariantError` unless a storage can read this request. */
export const checkDiskRequest = (value: unknown): void =>
  check(request, value, 'the storage has got an invalid request', 'Correct the operator before it')
