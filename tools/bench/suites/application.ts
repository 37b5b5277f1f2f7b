import { mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  actAll,
  fill,
  launchAll,
  nextSnapshots,
  startAll,
  underLoad,
  using,
} from '../harness/applications.ts'
import { installLibraries } from '../harness/libraries.ts'
import { freePorts } from '../../rig/ports.ts'
import type { Environment, Server } from '../harness/server.ts'
import { spread } from '../harness/statistics.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Aim, type Result } from '../report/report.ts'
import { etcd, etcdIsMissing } from '../stores/etcd.ts'
import type { Span } from '../subjects/application/actions.ts'
import type { Neighbour } from '../subjects/application/neighbours.ts'
import type { Suite } from '../suite.ts'

const CLIENT = 'etcd3@1.1.2'
/** Milliseconds between two single calls. */
const PAUSE_MS = 10
/** Single calls of each kind. */
const CALLS = 150
/** Calls beside a neighbour end after this long, because it may stall the store. */
const CALLS_MS = 10_000
/** Calls of each process between the fresh and the warm ones. */
const WARM_UP_CALLS = 3_000

/** Only this size has aims, and single calls, which take long to warm up. */
const MAIN_ROWS = 100_000

/** A client of etcd needs no thread, so this figure is compared with its plain one. */
const IN_A_THREAD = ', node in a thread'

/** Aims of the ratios to etcd. */
const AIMS: Readonly<Record<string, Aim>> = {
  'warm write on a follower': { atMost: 0.7 },
  'write on a follower, full pool': { atMost: 1.5 },
  'write on the leader, full pool': { atMost: 1.5 },
  'write on a follower, busy loop': { atMost: 2 },
  [`write on a follower, busy loop${IN_A_THREAD}`]: { atMost: 1.2 },
  '48 callers': { atLeast: 8 },
  '255 callers': { atLeast: 11 },
}

/** By the name of the metric. */
type Figures = Readonly<Record<string, number>>

interface Run {
  readonly rows: number
  readonly seconds: number
  readonly warmup: number
  readonly environment: Environment
}

export const application: Suite = {
  name: 'application',
  about: 'three processes with a node each, compared with three that each call a member of etcd',
  notQuick: true,
  run: async ({ runs, seconds, warmup, rows: sizes }, environment, print) => {
    const missing = etcdIsMissing()
    if (missing !== undefined) print(missing)
    const all = sizes.map((rows) => ({ rows, own: [] as Figures[], theirs: [] as Figures[] }))
    for (let run = 0; run < runs; run++) {
      for (const { rows, own, theirs } of all) {
        const one = { rows, seconds, warmup, environment }
        own.push(await withRxraft(one))
        if (missing === undefined) theirs.push(await withEtcd(one))
      }
    }
    const results = all.flatMap(({ rows, own, theirs }) => compare(rows, own, theirs))
    print(formatResults(results))
    return results
  },
}

function compare(rows: number, own: readonly Figures[], theirs: readonly Figures[]): Result[] {
  const metrics = Object.keys(own[0]!)
  const quantity = (name: string, runs: readonly Figures[], metric: string) => ({
    suite: 'application',
    case: `${name}, ${rows.toLocaleString('en')} rows`,
    metric,
    unit: metric.endsWith('callers') ? 'writes/s' : 'ms',
    values: runs.map((run) => run[metric]!),
  })
  if (theirs.length === 0) return metrics.map((it) => summarize(quantity('rxraft', own, it)))
  const ofEtcd = Object.keys(theirs[0]!).map((metric) => quantity('etcd', theirs, metric))
  const ours = metrics.map((metric) => ({
    ...quantity('rxraft', own, metric),
    baseline: {
      name: 'etcd',
      values: theirs.map((run) => run[metric.replace(IN_A_THREAD, '')]!),
    },
    aim: rows === MAIN_ROWS ? AIMS[metric] : undefined,
  }))
  return [...ours, ...ofEtcd].map(summarize)
}

async function withRxraft(run: Run): Promise<Figures> {
  const { rows, environment } = run
  const directory = mkdtempSync(join(environment.directory, 'application-'))
  const ports = await freePorts(3)
  const start = (name: 'rxraft' | 'thread') =>
    launchAll(name, ports, { rows }, { ...environment, directory })
  try {
    const inThread = await using(start('thread'), async (servers) => {
      const leader = await startAll(servers)
      await fill(servers[leader]!, rows)
      const figures = rows === MAIN_ROWS ? await measureThread(servers, leader) : {}
      // The fresh processes then replay no commands, which would warm them up.
      await actAll(servers, 'read', 0)
      await actAll(servers, 'snapshot')
      return figures
    })
    const plain = await using(start('rxraft'), async (servers) =>
      measure(servers, await startAll(servers), run, () => nextSnapshots(servers)),
    )
    return { ...plain, ...inThread }
  } finally {
    rmSync(directory, { recursive: true })
  }
}

async function withEtcd(run: Run): Promise<Figures> {
  const { rows, environment } = run
  const libraries = resolve(environment.directory, 'etcd-client')
  installLibraries(libraries, [CLIENT])
  const store = await etcd(environment.directory)
  const ports = store.addresses.map((address) => Number(address.split(':')[1]))
  const start = () => launchAll('etcd', ports, { rows, libraries }, environment)
  try {
    await using(start(), async (servers) => {
      await startAll(servers)
      await fill(servers[await store.leader()]!, rows)
    })
    return await using(start(), async (servers) => {
      await startAll(servers)
      return measure(servers, await store.leader(), run)
    })
  } finally {
    await store.stop()
  }
}

/** The largest load lasts until `snapshots` resolves, too. */
async function measure(
  servers: readonly Server[],
  leader: number,
  { rows, seconds, warmup }: Run,
  snapshots?: () => Promise<void>,
): Promise<Figures> {
  await actAll(servers, 'watch')
  const single = rows === MAIN_ROWS ? await allSingleCalls(servers, leader) : {}
  await underLoad(servers, 48, () => sleep(1_000 * warmup))
  const wait = () => sleep(1_000 * seconds)
  return {
    ...single,
    '3 callers': await underLoad(servers, 3, wait),
    '48 callers': await underLoad(servers, 48, wait),
    '255 callers': await underLoad(servers, 255, () => Promise.all([wait(), snapshots?.()])),
  }
}

async function allSingleCalls(servers: readonly Server[], leader: number): Promise<Figures> {
  const fresh = await singleCalls(servers, leader, 'fresh', 0)
  await actAll(servers, 'warmUp', WARM_UP_CALLS)
  return {
    ...fresh,
    ...(await singleCalls(servers, leader, 'warm', CALLS)),
    ...(await writesBeside('full pool', servers, leader)),
    ...(await writesBeside('busy loop', servers, leader)),
  }
}

async function measureThread(servers: readonly Server[], leader: number): Promise<Figures> {
  await actAll(servers, 'warmUp', WARM_UP_CALLS)
  return writesBeside('busy loop', servers, leader, IN_A_THREAD)
}

/** Measures single writes while each process has this neighbour. */
async function writesBeside(
  neighbour: Neighbour,
  servers: readonly Server[],
  leader: number,
  suffix = '',
): Promise<Figures> {
  await actAll(servers, 'beginNeighbour', neighbour)
  const writes = await roundRobin(servers, 'write', 2 * CALLS, CALLS_MS)
  const { onFollower, onLeader } = latencies(writes, servers, leader)
  await actAll(servers, 'endNeighbour')
  return {
    [`write on a follower, ${neighbour}${suffix}`]: onFollower,
    [`write on the leader, ${neighbour}${suffix}`]: onLeader,
  }
}

const median = (values: readonly number[]): number => spread(values).median

/** Returns the median times of the calls of `roundRobin`. */
function latencies(spans: readonly Span[], servers: readonly Server[], leader: number) {
  const of = (isLeader: boolean): number =>
    median(
      spans
        .filter((_, n) => (n % servers.length === leader) === isLeader)
        .map(({ begun, ended }) => ended - begun),
    )
  return { onFollower: of(false), onLeader: of(true) }
}

/** `first` is the number of the first call of each kind. */
async function singleCalls(
  servers: readonly Server[],
  leader: number,
  age: string,
  first: number,
): Promise<Figures> {
  const writes = await roundRobin(servers, 'write', first)
  const reads = await roundRobin(servers, 'read', first)
  const seen = await actAll<number[]>(servers, 'seen')
  const write = latencies(writes, servers, leader)
  const read = latencies(reads, servers, leader)
  return {
    [`${age} write on a follower`]: write.onFollower,
    [`${age} write on the leader`]: write.onLeader,
    [`${age} write until all have seen it`]: median(
      writes.map(({ begun }, n) => Math.max(...seen.map((times) => times[first + n]!)) - begun),
    ),
    [`${age} read on a follower`]: read.onFollower,
    [`${age} read on the leader`]: read.onLeader,
  }
}

async function roundRobin(
  servers: readonly Server[],
  action: string,
  first: number,
  limit = Infinity,
): Promise<Span[]> {
  const spans: Span[] = []
  const end = performance.now() + limit
  for (let n = 0; n < CALLS && (n < servers.length || performance.now() < end); n++) {
    spans.push((await servers[n % servers.length]!.call('act', action, first + n)) as Span)
    await sleep(PAUSE_MS)
  }
  return spans
}
