import { setTimeout as sleep } from 'node:timers/promises'
import { AIMED_ROWS, AIMS_AGAINST_04, AIMS_AGAINST_ETCD, type Aims } from '../aims.ts'
import { actAll, underLoad } from '../harness/applications.ts'
import {
  etcdContender,
  fillAll,
  rxraftContender,
  sideBySide,
  type Cluster,
  type Contender,
} from '../harness/contenders.ts'
import { WARM_UP_CALLS, writesOnFollowers } from '../harness/singleCalls.ts'
import { mean, spread } from '../harness/statistics.ts'
import { formatGrid } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import { etcdIsMissing } from '../stores/etcd.ts'
import type { Neighbour } from '../subjects/application/neighbours.ts'
import type { Effort, Suite } from '../suite.ts'

const RELEASES = ['0.4', '0.5'] as const
const QUICK_RELEASES = ['0.4'] as const
const AIMS: Readonly<Record<string, Aims>> = { '0.4': AIMS_AGAINST_04, etcd: AIMS_AGAINST_ETCD }

interface Rounds {
  readonly rounds: number
  /** Single writes of each cluster in a round, unless `limitMs` ends them early. */
  readonly calls: number
  readonly limitMs: number
}

/** Rounds are short, because the speed of a shared host changes within a second. */
const ALONE: Rounds = { rounds: 24, calls: 4, limitMs: Infinity }
/** Rounds are longer, because a neighbour needs time to end. Release 0.4 stalls beside a full pool. */
const BESIDE: Rounds = { rounds: 2, calls: 24, limitMs: 800 }
const LOAD_ROUNDS = 4
/** A load runs this long before it counts, so that V8 has seen batches of its size. */
const LOAD_WARM_UP_MS = 300

/** The figure of each cluster, by the name of the metric. */
type Figures = Record<string, readonly number[]>

interface Lineup {
  readonly clusters: readonly Cluster[]
  /** Each run begins its rounds with another cluster. */
  readonly run: number
  readonly print: (text: string) => void
}

export const writes: Suite = {
  name: 'writes',
  about: 'writes on three servers, beside the releases 0.4 and 0.5 and etcd',
  onlyNamed: true,
  run: async (effort, environment, print) => {
    const missing = effort.isQuick ? undefined : etcdIsMissing()
    if (missing !== undefined) print(missing)
    const contenders = [await rxraftContender(AIMED_ROWS, environment)]
    try {
      for (const release of effort.isQuick ? QUICK_RELEASES : RELEASES)
        contenders.push(await rxraftContender(AIMED_ROWS, environment, release))
      if (!effort.isQuick && missing === undefined)
        contenders.push(await etcdContender(AIMED_ROWS, environment))
      const { figures, ratios } = compare(contenders, await allRuns(contenders, effort, print))
      print(`\n${formatGrid(figures)}\n\n${formatGrid(ratios)}`)
      return [...figures, ...ratios]
    } finally {
      await Promise.all(contenders.map((contender) => contender.close()))
    }
  },
}

async function allRuns(
  contenders: readonly Contender[],
  { runs, seconds }: Effort,
  print: Lineup['print'],
): Promise<Figures[]> {
  await fillAll(contenders, AIMED_ROWS)
  const all: Figures[] = []
  for (let run = 0; run < runs; run++) {
    const begun = performance.now()
    all.push(await sideBySide(contenders, (clusters) => measure({ clusters, run, print }, seconds)))
    print(`run ${run + 1} of ${runs}: ${Math.round((performance.now() - begun) / 1_000)} s`)
  }
  return all
}

/** The first contender is this tree. */
function compare(contenders: readonly Contender[], runs: readonly Figures[]) {
  const metrics = Object.keys(runs[0]!)
  const quantity = (contender: number, metric: string) => ({
    suite: 'writes',
    case: contenders[contender]!.name,
    metric,
    unit: metric.endsWith('callers') ? 'writes/s' : 'ms',
    values: runs.map((run) => run[metric]![contender]!),
  })
  const ratiosTo = ({ name }: Contender, other: number): Result[] =>
    metrics.map((metric) =>
      summarize({
        ...quantity(0, metric),
        baseline: { name, values: quantity(other, metric).values },
        aim: AIMS[name]?.[metric],
      }),
    )
  return {
    figures: contenders.flatMap((_, i) => metrics.map((metric) => summarize(quantity(i, metric)))),
    ratios: contenders.flatMap((contender, i) => (i === 0 ? [] : ratiosTo(contender, i))),
  }
}

async function measure(lineup: Lineup, seconds: number): Promise<Figures> {
  const all = lineup.clusters.flatMap(({ servers }) => servers)
  await actAll(all, 'watch')
  const fresh = await latencies(lineup, ALONE)
  await actAll(all, 'warmUp', WARM_UP_CALLS)
  return {
    'fresh write on a follower': fresh,
    'warm write on a follower': await latencies(lineup, ALONE),
    'write on a follower, full pool': await latencies(lineup, BESIDE, 'full pool'),
    'write on a follower, busy loop': await latencies(lineup, BESIDE, 'busy loop'),
    '3 callers': await rates(lineup, 3, seconds),
    '48 callers': await rates(lineup, 48, seconds),
    '255 callers': await rates(lineup, 255, seconds),
  }
}

/** Returns the median time of a write on each cluster. A neighbour runs only in the measured cluster. */
async function latencies(
  lineup: Lineup,
  { rounds, calls, limitMs }: Rounds,
  neighbour?: Neighbour,
): Promise<number[]> {
  const leadersNow = () => Promise.all(lineup.clusters.map((cluster) => cluster.leader()))
  const leaders = await leadersNow()
  const times = await inRounds(lineup, rounds, async ({ servers }, i, round) => {
    if (neighbour !== undefined) await actAll(servers, 'beginNeighbour', neighbour)
    const trial = { servers, leader: leaders[i]!, calls }
    const found = await writesOnFollowers(trial, round * calls, limitMs)
    if (neighbour !== undefined) await actAll(servers, 'endNeighbour')
    return found
  })
  if (String(await leadersNow()) !== String(leaders))
    lineup.print('a leader has changed, so some writes of this run were not on a follower')
  return times.map((it) => spread(it.flat()).median)
}

/** Returns the writes a second of each cluster. */
async function rates(lineup: Lineup, callers: number, seconds: number): Promise<number[]> {
  const load = (rounds: number, ms: number) =>
    inRounds(lineup, rounds, ({ servers }) => underLoad(servers, callers, () => sleep(ms)))
  await load(1, LOAD_WARM_UP_MS)
  return (await load(LOAD_ROUNDS, (1_000 * seconds) / LOAD_ROUNDS)).map(mean)
}

/** Measures one cluster after the other in each round, and returns the results by cluster. */
async function inRounds<T>(
  { clusters, run }: Lineup,
  rounds: number,
  measureOne: (cluster: Cluster, position: number, round: number) => Promise<T>,
): Promise<T[][]> {
  const results = clusters.map((): T[] => [])
  const order = clusters.map((_, i) => (run + i) % clusters.length)
  for (let round = 0; round < rounds; round++) {
    for (const i of order) results[i]!.push(await measureOne(clusters[i]!, i, round))
    // Forth and back, a drift of the host's speed affects all clusters alike.
    order.reverse()
  }
  return results
}
