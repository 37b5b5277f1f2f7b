import { Compacted, type Members, type NodeId } from 'rxraft'
import type { Allow, ServeClientsOptions, WatchSource } from 'rxraft/client/server'
import { ONLY_READS } from 'rxraft/internal'
import type { FindMissingRight } from '../access/clientRights.ts'
import { memberAddressesOf } from '../../extensions/admin/addresses.ts'
import { resultCodec } from '../store/codec.ts'
import type { Change, ChangeBuffer } from '../changes/changeBuffer.ts'
import { afterDecision, type LeaderChecks } from './leaderChecks.ts'
import { MAX_KEY_BYTES } from '../store/keys.ts'
import type { Command, Query, Result, StoreNode } from '../store/types.ts'
import { currentIndex } from '../../extensions/admin/currentStatus.ts'

export interface ClientService extends Required<
  Pick<ServeClientsOptions<Command, Query, Result>, 'addressOf' | 'results' | 'watch'>
> {
  readonly allow: Required<Allow<Command, Query>> & { readonly [ONLY_READS]: true }
}

/** Maximum number of changes to read at once. The changes of one entry are never split. */
const PAGE = 256

/** Maximum number of keys in a list, and of bytes in their values. */
const MAX_LIST = { keys: 1_000, bytes: 1024 * 1024 } as const

/**
 * Defines what clients of `rxraft/kv` may send, how they watch keys, and where they find the other
 * servers.
 */
export const clientService = (
  node: Pick<StoreNode, 'status$'>,
  changes: ChangeBuffer,
  maxValueBytes: number,
  lackOf: FindMissingRight = () => undefined,
  checks?: Pick<LeaderChecks, 'space'>,
): ClientService => ({
  addressOf: (id: NodeId, members: Members) => memberAddressesOf(members, id)?.clients,
  allow: {
    [ONLY_READS]: true,
    command: (command, caller) =>
      findCommandFault(command, maxValueBytes) ??
      lackOf(caller, { role: 'write', keys: command[1] as string }) ??
      (command[0] !== 'put' || afterDecision(checks?.space(), (refusal) => refusal ?? true)),
    query: (query, caller) =>
      checkQuestion(query) ?? lackOf(caller, { role: 'read', keys: keysOf(query) }) ?? true,
    commits: (caller) => lackOf(caller, { role: 'read', keys: '' }) ?? true,
    watch: (prefix, caller) =>
      typeof prefix === 'string'
        ? (lackOf(caller, { role: 'read', keys: prefix }) ?? true)
        : 'a prefix should be a string',
  },
  results: resultCodec(),
  watch: (prefix) => ({
    ...watchSource(changes, prefix as string),
    get from() {
      return currentIndex(node) + 1
    },
  }),
})

/**
 * Says what is wrong with a command. Clients may send `put` and `delete`, without an idempotency
 * key or a TTL.
 */
function findCommandFault(command: unknown, maxValueBytes: number): string | undefined {
  if (!Array.isArray(command)) return 'a command should be a tuple'
  const [type, key, ...rest] = command as readonly unknown[]
  if (!isKey(key)) return `a key should be a text of 1 to ${MAX_KEY_BYTES} bytes`
  if (type === 'delete') return rest.length === 1 ? conditionFault(rest[0]) : WRONG_LENGTH
  if (type !== 'put') return "a command should be 'put' or 'delete'"
  if (rest.length !== 2) return WRONG_LENGTH
  const [value, condition] = rest
  if (!(value instanceof Uint8Array)) return 'a value should be bytes'
  if (value.length > maxValueBytes) {
    return `the value has ${value.length} bytes: at most ${maxValueBytes} are allowed`
  }
  return conditionFault(condition)
}

const WRONG_LENGTH = 'a command should have a key, for a put a value, and a condition'

const isKey = (key: unknown): key is string =>
  typeof key === 'string' && key !== '' && Buffer.byteLength(key) <= MAX_KEY_BYTES

function conditionFault(condition: unknown): string | undefined {
  const isWord = condition === null || condition === 'absent' || condition === 'present'
  if (isWord || isCount(condition)) return undefined
  return "a condition should be null, 'absent', 'present' or a version"
}

function checkQuestion(query: unknown): string | undefined {
  const fields = Object(query) as Record<string, unknown>
  if (fields['type'] === 'get') return isKey(fields['key']) ? undefined : 'a get should name a key'
  if (fields['type'] !== 'list') return "a query should be 'get' or 'list'"
  const { prefix, after, limit, bytes } = fields
  if (typeof prefix !== 'string' || typeof after !== 'string') return 'a list should have a prefix'
  if (!isCount(limit) || limit > MAX_LIST.keys)
    return `a list should have at most ${MAX_LIST.keys} keys`
  return isCount(bytes) && bytes <= MAX_LIST.bytes
    ? undefined
    : `a list should have at most ${MAX_LIST.bytes} bytes`
}

/** Common prefix of the keys that a query reads. */
const keysOf = (query: Query): string => {
  if ('type' in query && query.type === 'get') return query.key
  return 'prefix' in query ? query.prefix : ''
}

const isCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0

/** Reads the changes of keys with a prefix from the buffer that all clients share. */
function watchSource(changes: ChangeBuffer, prefix: string): WatchSource<Change> {
  const read = (from: number) => {
    if (!changes.isWhole(from, prefix)) throw new Compacted(from, changes.first)
    const items: { readonly index: number; readonly item: Change }[] = []
    let position = changes.seek(from)
    for (; position < changes.end; position++) {
      const change = changes.at(position)!
      const isAnother = items.at(-1)?.index !== change.version
      if (items.length >= PAGE && isAnother) return { items, next: change.version }
      if (change.key.startsWith(prefix)) items.push({ index: change.version, item: change })
    }
    return { items, next: Math.max(from, changes.last + 1) }
  }
  return { read, grown$: changes.grown$ }
}
