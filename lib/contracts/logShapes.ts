import { isPacked, type Batch, type EntryKind } from '../protocol/batch.ts'
import { membersIn } from '../protocol/members.ts'
import { bytes, integer, listOf, nullable, oneOf, optional, record, text } from './shape.ts'

// The parts that storages and transports have in common.

const KINDS: readonly EntryKind[] = ['request', 'command', 'noop', 'members', 'withheld', 'skip']

const BATCH = { index: integer, term: integer, kind: oneOf(KINDS), count: integer, bytes }

export const unlessPacked = (batch: Pick<Batch, 'bytes' | 'count'> & Partial<Batch>) =>
  isPacked(batch.bytes, batch.count, batch.kind)
    ? undefined
    : `.bytes are not the packed entries of a batch of ${batch.count}`

const unlessMembers = (batch: Batch) =>
  batch.kind !== 'members' || membersIn(batch) ? undefined : '.bytes are no list of members'

/** On their way into an adapter, where an operator may have encoded them. */
export const opaqueBatches = listOf(record(BATCH))

/** On their way into a node, which reads their entries. */
export const batches = listOf(
  record(BATCH, (batch: Batch) => unlessPacked(batch) ?? unlessMembers(batch)),
)

const ids = listOf(text)

export const members = record({
  index: integer,
  voters: ids,
  outgoing: ids,
  learners: ids,
  witnesses: ids,
  addresses: record({}),
  priorities: nullable(record({})),
})

/** The reducer would take `null` for the id of another cluster. */
export function withoutNullId<T extends object>(value: T): T {
  const { identity } = value as { readonly identity?: { readonly id: unknown } }
  return identity?.id === null ? { ...value, identity: { ...identity, id: undefined } } : value
}

export const notice = record({ code: text, message: text, summary: optional(text) })
