import { setTimeout as sleep } from 'node:timers/promises'
import type { Request, Response } from '../simulator/checkers/observation.ts'
import { seeded } from '../../extensions/testing/seeded.ts'
import type { BalancedStore } from './balancer.ts'
import type { Fleet } from './fleet.ts'
import type { History, Outcome } from './history.ts'
import { get, withRetries, put, type Condition, type Read } from './store.ts'

/** Number of keys in use: few, so that clients compete for them. */
const SLOTS = 4

/**
 * After this many operations a new key takes the place of the old one. This keeps the histories short
 * enough for the checker.
 */
const OPERATIONS_PER_KEY = 150

/** Longest pause between two operations of a client. */
const MAX_PAUSE_MS = 15

/** Pause after a failed operation: a server that is down refuses at once. */
const PAUSE_AFTER_FAILURE_MS = 60

/** Largest bound of a bounded read. */
const MAX_BOUND_MS = 1_500

/** Prefix of all keys that take part in the audit. */
export const PREFIX = 'k/'

/** One operation of a client. No other operation writes its `word`. */
interface Call {
  readonly client: number
  readonly server: string
  readonly word: string
  /** Picks a random server. */
  readonly anyServer: () => string
  /** Takes the place of HTTP for writes and linearizable reads. */
  readonly balanced: BalancedStore | undefined
}

/** Every other client sends idempotency keys, and retries writes without a response. */
const isRetrying = ({ client }: Call): boolean => client % 2 === 0

const isCounter = (slot: number): boolean => slot === 0

/** Runs clients against all servers. Each has one operation in flight. */
export class Clients {
  readonly #finished: Promise<unknown>
  readonly #uses: number[] = Array<number>(SLOTS).fill(0)
  #isStopped = false

  constructor(
    private readonly fleet: Fleet,
    private readonly history: History,
    seed: number,
    count: number,
    private readonly balanced: readonly BalancedStore[],
  ) {
    const loops = [...Array(balanced.length + count).keys()].map((client) =>
      this.#run(client, seeded(seed + 7919 * (client + 1))),
    )
    this.#finished = Promise.all(loops)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#finished
  }

  async #run(client: number, random: () => number): Promise<void> {
    for (let i = 0; !this.#isStopped; i++) {
      const anyServer = (): string => {
        const { servers } = this.fleet
        return servers[Math.floor(random() * servers.length)]!.url
      }
      const balanced = this.balanced[client]
      const call = { client, server: anyServer(), word: `${client}-${i}`, anyServer, balanced }
      const { type } = await this.#operate(call, random)
      await sleep(type === 'ok' ? random() * MAX_PAUSE_MS : PAUSE_AFTER_FAILURE_MS)
    }
  }

  #operate(call: Call, random: () => number): Promise<Response> {
    const slot = Math.floor(random() * SLOTS)
    const key = this.#keyOf(slot)
    if (isCounter(slot)) {
      return this.#compareAndSwap(call, key, (count) => String(Number(count ?? '0') + 1))
    }
    if (random() < 0.2) return this.#boundedRead(call, key, random)
    if (random() < 0.35) return this.#get(call, key).then(({ response }) => response)
    if (random() < 0.5) return this.#put(call, key)
    return this.#compareAndSwap(call, key, () => call.word)
  }

  #keyOf(slot: number): string {
    const uses = this.#uses[slot]!++
    const name = isCounter(slot) ? 'count' : 'word'
    return `${PREFIX}${name}-${slot}-${Math.floor(uses / OPERATIONS_PER_KEY)}`
  }

  async #get({ client, server, balanced }: Call, key: string): Promise<Read> {
    let read: Read = { response: { type: 'unknown' } }
    const ask = async (): Promise<Read> => (read = await (balanced?.get(key) ?? get(server, key)))
    await this.history.record(client, { type: 'get', key }, ask)
    return read
  }

  /** Reads with a random bound of either kind. */
  async #boundedRead({ server }: Call, key: string, random: () => number): Promise<Response> {
    const { history } = this
    const isByTime = random() < 0.5
    const within = Math.floor(random() * MAX_BOUND_MS)
    const bound = isByTime ? { within } : { atLeast: Math.max(1, history.newest) }
    const invoked = performance.now()
    const { response, version } = await get(server, key, bound)
    if (response.type === 'ok')
      history.recordBoundedRead({ key, bound, invoked, version: indexOf(version) })
    return response
  }

  #put(call: Call, key: string): Promise<Response> {
    const request: Request = { type: 'put', key, value: call.word }
    return this.history.record(call.client, request, () => write(call, key, call.word))
  }

  /** Reads a value, and replaces it if it has not changed. */
  async #compareAndSwap(
    call: Call,
    key: string,
    next: (value: string | undefined) => string,
  ): Promise<Response> {
    const { response, version } = await this.#get(call, key)
    if (response.type !== 'ok') return response
    const expected = response.value
    const value = next(expected)
    const request: Request = { type: 'cas', key, expected, value }
    return this.history.record(call.client, request, () => write(call, key, value, { version }))
  }
}

/** Reads the index from an `ETag`; 0 without one. */
const indexOf = (etag: string | undefined): number => Number(etag?.replaceAll('"', '') ?? 0)

/** Writes once, or with retries under the operation's idempotency key. */
function write(call: Call, key: string, value: string, condition?: Condition): Promise<Outcome> {
  const { server, anyServer, word, balanced } = call
  if (balanced !== undefined) return balanced.put(key, value, condition)
  if (!isRetrying(call)) return put(server, key, value, condition)
  let next = server
  return withRetries(() => {
    const asked = put(next, key, value, condition, word)
    next = anyServer()
    return asked
  })
}
