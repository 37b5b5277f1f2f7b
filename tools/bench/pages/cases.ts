import { setTimeout as sleep } from 'node:timers/promises'
import type { Effort } from '../suite.ts'
import { now, range } from './lists.ts'
import type { Site } from './site.ts'

/** `atMost` is the aim of the ratio to Socket.IO. */
export type Figure = readonly [metric: string, value: number, unit: string, atMost?: number]

export interface PageCase {
  readonly name: string
  readonly isBehindNginx?: true
  /** Measures both systems at the same time. */
  readonly isPassive?: true
  readonly maxRuns?: number
  warmUp?(site: Site, effort: Effort): Promise<unknown>
  measure(site: Site, effort: Effort): Promise<Figure[]>
}

/** Both systems ping each page once in this time. */
const IDLE_MS = 25_000
const [RATE, WARM_UP_RATE] = [100, 500]

/** A prime, so that the writes reach all users, and no neighbours in a row. */
const STRIDE = 7919

/** Milliseconds in which the processes get their calls, or finish their work. */
const SETTLE_MS = 100

const warmUp = (site: Site, { warmup }: Effort) => steadyWrites(site, WARM_UP_RATE, warmup)

/** In the order of a run. After `one-list`, the pages no longer have their own lists. */
export const PAGE_CASES: readonly PageCase[] = [
  { name: 'memory', maxRuns: 1, measure: memory },
  { name: 'write', warmUp, measure: (site, { seconds }) => steadyWrites(site, RATE, seconds) },
  { name: 'idle', isPassive: true, maxRuns: 2, measure: idle },
  { name: 'cut', maxRuns: 2, measure: cut },
  {
    name: 'one-list',
    warmUp: (site) => site.visitors.call('watchAll', 0).then(() => writeToAll(site)),
    measure: writeToAll,
  },
  {
    name: 'nginx',
    isBehindNginx: true,
    maxRuns: 3,
    warmUp,
    measure: async (site, { seconds }) => [
      ...(await steadyWrites(site, RATE, seconds)),
      ['p50, both on disk', (await steadyWrites(site, RATE, seconds, true))[0]![1], 'ms', 2],
    ],
  },
]

async function memory({ servers, emptyBytes, pages }: Site): Promise<Figure[]> {
  const bytes = (await servers[0]!.call('bytes')) - emptyBytes
  return [['for a page', bytes / pages / 1000, 'kB', 3]]
}

async function idle(site: Site): Promise<Figure[]> {
  const before = await site.cpuMs()
  await sleep(IDLE_MS)
  return [['of a core', (100 * ((await site.cpuMs()) - before)) / IDLE_MS, '%', 1.5]]
}

async function cut(site: Site): Promise<Figure[]> {
  const version = ++site.version
  const writes = range(site.pages).map((user) => ({ user, version }))
  const start = await site.servers[0]!.call('cut', writes)
  const [end] = await site.visitors.call('arrivalsOf', writes)
  return [['all are current', (end! - start) / 1000, 's', 2]]
}

/** The servers take turns, so two of three writes begin on a follower. */
async function steadyWrites(
  site: Site,
  rate: number,
  seconds: number,
  isStored = false,
): Promise<Figure[]> {
  const { servers, visitors, pages } = site
  const [before, first] = [await site.cpuMs(), now() + SETTLE_MS]
  // A user gets at most one write, so that none overtakes or replaces another.
  const plan = range(Math.min(pages, Math.ceil(rate * seconds))).map((i) => {
    const version = ++site.version
    return [first + (1000 * i) / rate, { user: (version * STRIDE) % pages, version }] as const
  })
  const shares = servers.map((_, own) => plan.filter((_, i) => i % servers.length === own))
  const starts = await Promise.all(servers.map((it, i) => it.call('write', shares[i]!, isStored)))
  const writes = shares.flat().map(([, write]) => write)
  const ends = await visitors.call('arrivalsOf', writes)
  const delays = starts.flat().map((start, i) => ends[i]! - start)
  delays.sort((a, b) => a - b)
  return [
    ['p50', delays[Math.floor(0.5 * delays.length)]!, 'ms', 2],
    ['p99', delays[Math.floor(0.99 * delays.length)]!, 'ms'],
    ['cpu of servers', ((await site.cpuMs()) - before) / plan.length, 'ms/write'],
  ]
}

async function writeToAll(site: Site): Promise<Figure[]> {
  const { servers, visitors } = site
  const [ofServer, ofPages] = [await site.cpuMs(), await visitors.call('cpuMs')]
  const write = { user: 0, version: ++site.version }
  const [start] = await servers[0]!.call('write', [[0, write]], false)
  const end = await visitors.call('lastArrivalOf', write)
  await sleep(SETTLE_MS)
  return [
    ['to the last page', end - start!, 'ms', 2],
    ['cpu of the server', (await site.cpuMs()) - ofServer, 'ms/write'],
    ['cpu of the pages', (await visitors.call('cpuMs')) - ofPages, 'ms/write'],
  ]
}
