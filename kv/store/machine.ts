import type { ApplyContext, Index, Machine } from 'rxraft'
import type { CoordinationCommand } from 'rxraft/coordination'
import { BYTES_OF } from 'rxraft/internal'
import { coordinationMachine, isForCoordination } from './coordination.ts'
import { recordOf, NO_RECORDS, addRecord, nameOfRecord } from './idempotencyRecords.ts'
import { compareKeys } from './keys.ts'
import { EMPTY_KEYSPACE, expiredKeys, withEntry, withoutEntry, type Keyspace } from './keyspace.ts'
import { memoryOfStore } from './memorySize.ts'
import { decodeSortable } from './sortableNumber.ts'
import { snapshotPieces, withPiece, type Piece } from './snapshot.ts'
import type { Store } from './state.ts'
import type { Tree } from './tree.ts'
import type {
  Command,
  Condition,
  Entry,
  Item,
  List,
  Outcome,
  Query,
  QueryResult,
  Result,
  Write,
} from './types.ts'

/** Maximum number of keys that expire with one entry, so that applying it stays fast. */
export const MAX_EXPIRED = 1_000

/** The key-value store as a state machine. */
export const store: Machine<Store, Command, Result, Query, QueryResult> = {
  initial: { ...EMPTY_KEYSPACE, now: 0, index: 0, answers: NO_RECORDS, coordination: undefined },
  // With a version, servers name theirs to each other. Coordination waits for that before it switches its rules.
  version: 0,
  apply,
  query,
  snapshot: snapshotPieces,
  fingerprint,
  restore: (state, piece) => withPiece(state, piece as Piece),
  ...{ [BYTES_OF]: memoryOfStore },
}

function apply(state: Store, command: Command, context: ApplyContext): readonly [Store, Result] {
  const { index, term, run } = context
  if (command[0] === 'coordination') return applyCoordination(state, command[1], context)
  if (command[0] === 'time') return advanceClock(state, command[1], index)
  if (command[0] !== 'once') return write(state, command, index, run)
  const [, name, digest, writeCommand] = command
  const known = recordOf(state.answers, name)
  if (known !== undefined) {
    const unchanged = toStore(state, state.now, index, state)
    return known.digest === digest
      ? [unchanged, { ...known.outcome, first: known.at }]
      : [unchanged, { ok: false, reason: 'reused', version: 0 }]
  }
  const [next, outcome] = write(state, writeCommand, index, run)
  const answers = addRecord(state.answers, name, { digest, outcome, at: { index, term } })
  return [toStore(next, next.now, index, { answers, coordination: next.coordination }), outcome]
}

function applyCoordination(
  state: Store,
  command: CoordinationCommand,
  context: ApplyContext,
): readonly [Store, Result] {
  const { now, answers, coordination: before = coordinationMachine.initial } = state
  const [coordination, result] = coordinationMachine.apply(before, command, context)
  return [
    toStore(state, now, context.index, { answers, coordination }),
    result as unknown as Result,
  ]
}

/** Names each field: an object spread would double the time to apply an entry. */
const toStore = (
  { entries, deadlines, hash, bytes }: Keyspace,
  now: number,
  index: Index,
  { answers, coordination }: Pick<Store, 'answers' | 'coordination'>,
): Store => ({ entries, deadlines, hash, bytes, now, index, answers, coordination })

/**
 * Fingerprint of keys, time and coordination. It leaves out idempotency records, which may differ after
 * an upgrade from version 0.1.0.
 */
function fingerprint({ hash, now, coordination }: Store): string {
  const ofKeys = [hash >>> 0, now].map((part) => part.toString(16)).join('.')
  return coordination ? `${ofKeys}.${coordinationMachine.fingerprint(coordination)}` : ofKeys
}

/** Sets the time and deletes the keys that are due. The time never goes back. */
function advanceClock(state: Store, at: number, index: Index): readonly [Store, Result] {
  const now = Math.max(state.now, at)
  const expired = expiredKeys(state, now, MAX_EXPIRED)
  const contents = expired.reduce<Keyspace>((rest, key) => withoutEntry(rest, key), state)
  return [toStore(contents, now, index, state), { ok: true, version: index, expired }]
}

function write(
  state: Store,
  command: Write,
  index: Index,
  run: ApplyContext['run'],
): readonly [Store, Outcome] {
  const [type, key] = command
  const current = state.entries.get(key)
  switch (type) {
    case 'put': {
      const [, , value, condition, timeToLive] = command
      if (!holds(condition, current)) return failed(state, 'condition', current, index)
      const now = timeToLive === undefined ? state.now : Math.max(state.now, timeToLive.at)
      const expires = timeToLive && now + timeToLive.ttl
      const entry = { value: copy(value), version: index, expires }
      return written(state, withEntry(state, key, current, entry, run), now, index)
    }
    case 'delete': {
      const [, , condition] = command
      if (!holds(condition, current)) return failed(state, 'condition', current, index)
      if (current === undefined) return failed(state, 'not-found', current, index)
      return written(state, withoutEntry(state, key, current), state.now, index)
    }
    default:
      throw new Error(`a command of an unknown kind: ${String(type satisfies never)}`)
  }
}

const written = (
  state: Store,
  contents: Keyspace,
  now: number,
  index: Index,
): readonly [Store, Outcome] => [toStore(contents, now, index, state), { ok: true, version: index }]

const failed = (
  state: Store,
  reason: 'condition' | 'not-found',
  current: Entry | undefined,
  index: Index,
): readonly [Store, Outcome] => [
  toStore(state, state.now, index, state),
  { ok: false, reason, version: current?.version ?? 0 },
]

export function holds(condition: Condition, current: Entry | undefined): boolean {
  if (condition === null) return true
  if (condition === 'absent') return current === undefined
  if (condition === 'present') return current !== undefined
  return current?.version === condition
}

/** A decoded value is a view of the log's memory, and would keep it from being freed. */
const copy = (value: Uint8Array): Uint8Array => new Uint8Array(value)

function query(state: Store, storeQuery: Query): QueryResult {
  const { entries, deadlines, index, now, coordination } = state
  if (isForCoordination(storeQuery)) {
    const result: unknown = coordinationMachine.query(
      coordination ?? coordinationMachine.initial,
      storeQuery[1],
    )
    return result as QueryResult
  }
  switch (storeQuery.type) {
    case 'clock': {
      const [first] = deadlines.ascend()
      const next = first && decodeSortable(first.key)
      return { items: [], more: false, index, now, next, hasCoordination: coordination && true }
    }
    case 'count':
      return { items: [], more: false, index, now, count: entries.size }
    case 'size':
      return { items: [], more: false, index, now, bytes: memoryOfStore(state) }
    case 'record': {
      const name = nameOfRecord(state.answers, storeQuery.text, storeQuery.digest)
      return { items: [], more: false, index, now, name }
    }
    case 'get': {
      const entry = entries.get(storeQuery.key)
      const items = entry === undefined ? [] : [{ key: storeQuery.key, ...entry }]
      return { items, more: false, index, now }
    }
    case 'list':
      return { ...list(entries, storeQuery), index, now }
  }
}

function list(
  entries: Tree<Entry>,
  { prefix, after, limit, bytes }: List,
): Pick<QueryResult, 'items' | 'more'> {
  const items: Item[] = []
  let size = 0
  for (const { key, value: entry } of entries.ascend(laterKey(prefix, after))) {
    if (!key.startsWith(prefix)) break
    if (key === after) continue
    size += entry.value.length
    const isFull = items.length >= limit || (size > bytes && items.length > 0)
    if (isFull) return { items, more: true }
    items.push({ key, ...entry })
  }
  return { items, more: false }
}

const laterKey = (a: string, b: string): string => (compareKeys(a, b) > 0 ? a : b)
