import { catchError, firstValueFrom, map, type Observable, type ObservedValueOf } from 'rxjs'
import {
  CommandTooLarge,
  ConfigError,
  connect as connectTo,
  InvalidRequest,
  RaftError,
  type ConnectedClient,
  type ConnectOptions,
  type LogEvent,
} from 'rxraft/client'
import { boundaryOf, linkDelays } from 'rxraft/internal'
import type { Consistency, Index } from 'rxraft'
import { withBoundary } from './clientRows.ts'
import { commandCodec, resultCodec } from './store/codec.ts'
import type { Change } from './changes/changeBuffer.ts'
import type { Store } from './store/state.ts'
import type {
  QueryResult,
  Command,
  Condition,
  Item,
  Query,
  Result,
  Version,
  Write,
} from './store/types.ts'
import { writeIfValue } from './writeIfValue.ts'

export type { Change } from './changes/changeBuffer.ts'
export type { Item, Version } from './store/types.ts'

export type StoreOptions = Omit<ConnectOptions, 'machine' | 'codec' | 'results' | 'cluster'> & {
  /** Name of the cluster, as in `rxraft serve --cluster`. Default: `rxraft`. */
  readonly cluster?: string
}

/** Options of `put` and `delete`. */
export interface WriteOptions {
  /**
   * Write only if the key is `absent`, is `present`, has this version, or has this `value`. Default: write always.
   *
   * A write by value reads the key first. So it keeps no order with writes that you have not awaited.
   */
  readonly if?: Exclude<Condition, null> | { readonly value: string | Uint8Array }
  /** Milliseconds. Default: the `timeout` of the client. */
  readonly timeout?: number
}

export interface ReadOptions {
  /** How old the result may be. Default: `linearizable`. */
  readonly consistency?: Consistency
  readonly timeout?: number
}

/**
 * The key-value store, for programs outside the cluster. All Observables are cold, and error as
 * those of `rxraft/client` do.
 */
export interface StoreClient {
  /**
   * Writes a value once, even if it has to be sent again, and emits the new version of the key.
   * Strings are written as UTF-8. Errors with `ConditionFailed`.
   */
  put(key: string, value: string | Uint8Array, options?: WriteOptions): Observable<Version>
  /** Deletes a key once, and emits whether it existed. Errors with `ConditionFailed`. */
  delete(key: string, options?: WriteOptions): Observable<boolean>
  /** Emits the key with its value and version, or `undefined` if it does not exist. */
  get(key: string, options?: ReadOptions): Observable<Item | undefined>
  /**
   * Lists keys with a prefix, ordered by their UTF-8 bytes: those after `after`, at most `limit`
   * (default and maximum: 1,000).
   */
  list(
    prefix: string,
    options?: ReadOptions & { readonly after?: string; readonly limit?: number },
  ): Observable<Pick<QueryResult, 'items' | 'more' | 'index'>>
  /**
   * Emits changes of keys with a prefix, in order and without a gap, starting at index `from`
   * (default: now). Moves to another server if one fails. Errors with `Compacted` if the servers no
   * longer keep the changes since `from`. Then list the keys again, and watch from the list's
   * `index` + 1.
   */
  watch(prefix: string, from?: Index): Observable<Change>
  /** Closes every connection. */
  close(): void
}

/** The calls of a {@link StoreClient} that have one answer, as promises. */
export type StorePromises = {
  readonly [K in 'put' | 'delete' | 'get' | 'list']: (
    ...values: Parameters<StoreClient[K]>
  ) => Promise<ObservedValueOf<ReturnType<StoreClient[K]>>>
}

/**
 * The condition of a write does not hold, and nothing was written. `version` is the current version
 * of the key, or 0 if it does not exist.
 */
export class ConditionFailed extends RaftError {
  readonly code = 'condition-failed'

  constructor(
    readonly key: string,
    readonly version: Version,
  ) {
    super(
      `the condition does not hold: "${key}" ${version === 0 ? 'is not there' : `has version ${version}`}`,
    )
  }
}

const versionOf = ({ version }: Result): Version => version

const isDone = ({ ok }: Result): boolean => ok

const written =
  <T>(key: string, project: (result: Result) => T) =>
  ({ result }: { readonly result: Result }): T => {
    if (!result.ok && result.reason !== 'not-found') {
      throw new ConditionFailed(key, result.version)
    }
    return project(result)
  }

const encoder = new TextEncoder()

const bytesOf = (value: string | Uint8Array): Uint8Array =>
  typeof value === 'string' ? encoder.encode(value) : value

function expectedBytes(condition: { readonly value: string | Uint8Array }): Uint8Array {
  const { value } = condition
  if (typeof value === 'string' || ArrayBuffer.isView(value)) return bytesOf(value)
  const expected = "'absent', 'present', a version, or { value } with a string or bytes"
  throw new ConfigError('if', condition, expected)
}

/** A server decodes every `put` with a value up to this length, so these need no further operator. */
const SHORT_BYTES = 128

/** A value above `--max-value` is `InvalidRequest`, also where it is too long for the server to decode. */
function rejectLongValue(error: unknown): never {
  if (!(error instanceof CommandTooLarge)) throw error
  throw new InvalidRequest(`the value is longer than --max-value: ${error.message}`)
}

/** The default `timeout` of `rxraft/client`. */
const TIMEOUT = 10_000

/** Maximum bytes of values in one list. */
const LIST_BYTES = 1024 * 1024

/**
 * Connects to servers that were started with `rxraft serve … --clients HOST:PORT`.
 *
 * ```ts
 * const store = connect({ servers: ['127.0.0.1:9001'] })
 * const version = await store.promises.put('greeting', 'hello')
 * ```
 *
 * Throws `ConfigError`.
 */
export function connect({
  cluster = 'rxraft',
  ...options
}: StoreOptions): StoreClient & ConnectedClient & { readonly promises: StorePromises } {
  const guarded = connectTo<Store, Command, Result, Query, QueryResult>({
    ...options,
    cluster,
    codec: commandCodec(),
    results: resultCodec(),
  })
  const client = boundaryOf(guarded)!.innerOf(guarded)
  const delay = linkDelays.get(boundaryOf(guarded)!) ?? (() => 0)
  const now = (): number => (options.scheduler ?? performance).now()
  function send<T>(
    key: string,
    writeAt: (condition: Condition) => Write,
    { if: condition, timeout }: WriteOptions,
    toValue: (result: Result) => T,
  ): Observable<T> {
    const project = written(key, toValue)
    if (typeof condition !== 'object' || condition === null) {
      return client.propose(writeAt(condition ?? null), { timeout, project })
    }
    const comparison = { key, expected: expectedBytes(condition), writeAt }
    const given = timeout ?? options.timeout
    return writeIfValue(client, {
      ...comparison,
      timeout: given ?? TIMEOUT,
      isDefaultTimeout: given === undefined,
      now: given === undefined ? () => now() - delay() : now,
    }).pipe(map((result) => project({ result })))
  }
  const store: StoreClient = {
    put: (key, value, write = {}) => {
      const bytes = bytesOf(value)
      const put$ = send(key, (condition) => ['put', key, bytes, condition], write, versionOf)
      return bytes?.length > SHORT_BYTES ? put$.pipe(catchError(rejectLongValue)) : put$
    },
    delete: (key, write = {}) => {
      return send(key, (condition) => ['delete', key, condition], write, isDone)
    },
    get: (key, read) =>
      client.query({ type: 'get', key }, read).pipe(map(({ items: [item] }) => item)),
    list: (prefix, { after = '', limit = 1_000, ...read } = {}) =>
      client.query({ type: 'list', prefix, after, limit, bytes: LIST_BYTES }, read),
    watch: (prefix, from) =>
      client.watch(prefix, from).pipe(map(({ item }: LogEvent<unknown>) => item as Change)),
    close: () => client.close(),
  }
  return withBoundary(guarded, {
    ...store,
    connection$: client.connection$,
    promises: promisesOf(store),
  })
}

const promisesOf = (store: StoreClient): StorePromises => ({
  put: async (...values) => firstValueFrom(store.put(...values)),
  delete: async (...values) => firstValueFrom(store.delete(...values)),
  get: async (...values) => firstValueFrom(store.get(...values)),
  list: async (...values) => firstValueFrom(store.list(...values)),
})
