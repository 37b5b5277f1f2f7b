import { setTimeout as sleep } from 'node:timers/promises'
import { seeded } from '../../extensions/testing/seeded.ts'
import { send } from '../../extensions/admin/httpClient/httpRequest.ts'
import type { Fleet } from './fleet.ts'
import type { Server } from './server.ts'
import { get, put } from './store.ts'

/** Prefix of all keys that expire. */
const PREFIX = 'mortal/'

const READ_INTERVAL_MS = 200

/** Limit of the reads of one key: a cluster that is down does not expire it. */
const MAX_READS = 40

/** Reads after the first one that missed the key. */
const READS_AFTER_EXPIRY = 5

/** Clocks have a resolution of 1 ms, and may differ by this much. */
const CLOCK_TOLERANCE_MS = 50

/** Time for all keys to expire after the last fault. */
const EXPIRY_TIMEOUT_MS = 15_000

/** One linearizable read of a key. */
export interface KeyRead {
  readonly asked: number
  readonly answered: number
  readonly exists: boolean
}

/** All reads of one key. Times are in ms. */
export interface KeyObservation {
  readonly key: string
  readonly ttl: number
  /** Start of its write: the time to live cannot begin earlier. */
  readonly asked: number
  readonly reads: readonly KeyRead[]
}

/** Returns a sentence if the key expired too early, or came back. */
export function ttlViolations({ key, ttl, asked, reads }: KeyObservation): string[] {
  const missing = reads.filter(({ exists }) => !exists)
  const early = missing.find(({ answered }) => answered < asked + ttl - CLOCK_TOLERANCE_MS)
  const first = Math.min(...missing.map(({ answered }) => answered))
  const back = reads.find(({ exists, asked }) => exists && asked > first)
  return [
    ...(early
      ? [
          `${key} was gone ${Math.round(early.answered - asked)} ms after it was written, and had ${ttl} to live`,
        ]
      : []),
    ...(back
      ? [`${key} is there again ${Math.round(back.asked - first)} ms after it was gone`]
      : []),
  ]
}

/** Whether the reads found the key first, and missed it later. */
export const hasExpired = ({ reads }: KeyObservation): boolean =>
  reads.some(({ exists }) => exists) && reads.some(({ exists }) => !exists)

/** Writes keys with a time to live, one after the other, and reads them until they expire. */
export class TtlClient {
  readonly observations: KeyObservation[] = []
  readonly #random: () => number
  readonly #finished: Promise<void>
  #isStopped = false

  constructor(
    private readonly fleet: Fleet,
    seed: number,
  ) {
    this.#random = seeded(seed + 104_729)
    this.#finished = this.#run()
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#finished
  }

  async #run(): Promise<void> {
    for (let i = 0; !this.#isStopped; i++) {
      const key = `${PREFIX}${i}`
      const ttl = 1 + Math.floor(2 * this.#random())
      const asked = performance.now()
      const { response } = await put(this.#anyServer(), `${key}?ttl=${ttl}`, key)
      if (response.type === 'ok') this.observations.push(await this.#watch(key, 1_000 * ttl, asked))
      else await sleep(READ_INTERVAL_MS)
    }
  }

  async #watch(key: string, ttl: number, asked: number): Promise<KeyObservation> {
    const reads: KeyRead[] = []
    for (let i = 0, last = READS_AFTER_EXPIRY; i < MAX_READS && last > 0 && !this.#isStopped; i++) {
      const begun = performance.now()
      const { response } = await get(this.#anyServer(), key)
      if (response.type === 'ok') {
        const exists = response.value !== undefined
        reads.push({ asked: begun, answered: performance.now(), exists })
        if (!exists) last--
      }
      await sleep(READ_INTERVAL_MS)
    }
    return { key, ttl, asked, reads }
  }

  #anyServer(): string {
    const { servers } = this.fleet
    return servers[Math.floor(this.#random() * servers.length)]!.url
  }
}

/** Waits until all keys have expired on all servers. Returns a sentence for each server that still has one. */
export async function unexpiredKeys(servers: readonly Server[]): Promise<string[]> {
  const end = performance.now() + EXPIRY_TIMEOUT_MS
  const path = `/kv?consistency=stale&limit=1&prefix=${PREFIX}`
  const found = await Promise.all(
    servers.map(async ({ id, url }) => {
      for (;;) {
        const { body } = await send(url, { method: 'GET', path }, EXPIRY_TIMEOUT_MS)
        const { items } = JSON.parse(body.toString()) as { items: readonly { key: string }[] }
        if (items[0] === undefined) return []
        if (performance.now() > end)
          return [`${id} still has ${items[0].key}, which should have expired`]
        await sleep(READ_INTERVAL_MS)
      }
    }),
  )
  return found.flat()
}
