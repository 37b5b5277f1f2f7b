/** Times one call at a time on the processes of an application. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Span } from '../subjects/application/actions.ts'
import type { Neighbour } from '../subjects/application/neighbours.ts'
import { actAll } from './applications.ts'
import type { Server } from './server.ts'
import { spread } from './statistics.ts'

/** Milliseconds between two single calls. */
const PAUSE_MS = 10
/** Calls beside a neighbour end after this long, because it may stall the store. */
const NEIGHBOUR_MS = 10_000

/** Calls of each process, after which its code counts as warm. */
export const WARM_UP_CALLS = 3_000

/** Ends the name of a metric. A client of etcd needs no thread, so its plain figure is the baseline. */
export const IN_A_THREAD = ', node in a thread'

/** By the name of the metric. */
export type Figures = Readonly<Record<string, number>>

export interface Counts {
  /** Single calls of each kind. */
  readonly calls: number
  /** Calls of each process between the fresh and the warm ones. */
  readonly warmUpCalls: number
}

interface Trial extends Counts {
  readonly servers: readonly Server[]
  /** The position of the leader in `servers`. */
  readonly leader: number
}

export async function allSingleCalls(trial: Trial): Promise<Figures> {
  const fresh = await writesAndReads(trial, 'fresh', 0)
  await actAll(trial.servers, 'warmUp', trial.warmUpCalls)
  return {
    ...fresh,
    ...(await writesAndReads(trial, 'warm', trial.calls)),
    ...(await writesBeside(trial, 'full pool')),
    ...(await writesBeside(trial, 'busy loop')),
  }
}

export async function writesInThread(trial: Trial): Promise<Figures> {
  await actAll(trial.servers, 'warmUp', trial.warmUpCalls)
  return writesBeside(trial, 'busy loop', IN_A_THREAD)
}

/** Returns the time of each write, in ms. `first` is the number of the first one. */
export async function writesOnFollowers(
  { servers, leader, calls }: Omit<Trial, 'warmUpCalls'>,
  first: number,
  limitMs: number,
): Promise<number[]> {
  const followers = servers.filter((_, i) => i !== leader)
  const spans = await roundRobin({ servers: followers, calls }, 'write', first, limitMs)
  return spans.map(({ begun, ended }) => ended - begun)
}

const median = (values: readonly number[]): number => spread(values).median

/** `first` is the number of the first call of each kind. */
async function writesAndReads(trial: Trial, age: string, first: number): Promise<Figures> {
  const writes = await roundRobin(trial, 'write', first)
  const reads = await roundRobin(trial, 'read', first)
  const seen = await actAll<number[]>(trial.servers, 'seen')
  return {
    [`${age} write on a follower`]: latency(trial, writes, 'follower'),
    [`${age} write on the leader`]: latency(trial, writes, 'leader'),
    [`${age} write until all have seen it`]: median(
      writes.map(({ begun }, n) => Math.max(...seen.map((times) => times[first + n]!)) - begun),
    ),
    [`${age} read on a follower`]: latency(trial, reads, 'follower'),
    [`${age} read on the leader`]: latency(trial, reads, 'leader'),
  }
}

/** Each process has this neighbour meanwhile. */
async function writesBeside(trial: Trial, neighbour: Neighbour, suffix = ''): Promise<Figures> {
  await actAll(trial.servers, 'beginNeighbour', neighbour)
  const writes = await roundRobin(trial, 'write', 2 * trial.calls, NEIGHBOUR_MS)
  await actAll(trial.servers, 'endNeighbour')
  return {
    [`write on a follower, ${neighbour}${suffix}`]: latency(trial, writes, 'follower'),
    [`write on the leader, ${neighbour}${suffix}`]: latency(trial, writes, 'leader'),
  }
}

const latency = ({ servers, leader }: Trial, spans: readonly Span[], role: 'leader' | 'follower') =>
  median(
    spans
      .filter((_, n) => (n % servers.length === leader) === (role === 'leader'))
      .map(({ begun, ended }) => ended - begun),
  )

/** Each server gets one call at least, however short `limitMs` is. */
async function roundRobin(
  { servers, calls }: Pick<Trial, 'servers' | 'calls'>,
  action: string,
  first: number,
  limitMs = Infinity,
): Promise<Span[]> {
  const spans: Span[] = []
  const end = performance.now() + limitMs
  for (let n = 0; n < calls && (n < servers.length || performance.now() < end); n++) {
    spans.push((await servers[n % servers.length]!.call('act', action, first + n)) as Span)
    await sleep(PAUSE_MS)
  }
  return spans
}
