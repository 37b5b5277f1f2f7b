import { isDeepStrictEqual } from 'node:util'
import { setTimeout as sleep } from 'node:timers/promises'
import { start, type Cluster } from '../harness/cluster.ts'
import { growth, slope } from '../harness/statistics.ts'
import type { Handles } from '../harness/worker.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const OUTSTANDING = 256

const SECONDS = 600
const QUICK_SECONDS = 20

/** Seconds between two samples. */
const SAMPLE_INTERVAL_S = 2

/** Time in ms until servers without load have finished all work. */
const IDLE_MS = 3_000

/** Memory may grow by this share over the second half. Noise alone reaches it. */
const TOLERANCE = 0.02

const NAMES = ['leader', 'follower 1', 'follower 2']

export const soak: Suite = {
  name: 'soak',
  about: `full load for ten minutes with default timeouts: memory, timers, handles and the leader should stay the same`,
  onlyNamed: true,
  run: async ({ isQuick }, environment, print) => {
    const subject = { name: 'soak', script: 'engine.ts', mode: 'default' }
    const cluster = await start(subject, environment)
    try {
      // The first load creates timers and handles that stay. Only count those that come later.
      await cluster.measure({ outstanding: OUTSTANDING }, 1)
      await sleep(IDLE_MS)
      const before = await cluster.handles()
      const leaders = await cluster.runOnAll('leaders')
      const samples = await takeSamples(cluster, isQuick ? QUICK_SECONDS : SECONDS)
      await sleep(IDLE_MS)
      const after = await cluster.handles()
      const elections = Number(await cluster.runOnLeader('leaders')) - Number(leaders[0])
      const found = [
        ...memoryResults(samples),
        ...handleResults(before, after),
        leaderResult(elections),
      ]
      print(formatResults(found))
      return found
    } finally {
      await cluster.stop()
    }
  },
}

/** Samples the memory of each server, in MB. */
async function takeSamples(
  cluster: Cluster,
  seconds: number,
): Promise<readonly (readonly number[])[]> {
  const samples: (readonly number[])[] = []
  await cluster.startLoad({ outstanding: OUTSTANDING })
  for (let second = 0; second < seconds; second += SAMPLE_INTERVAL_S) {
    await sleep(SAMPLE_INTERVAL_S * 1000)
    samples.push((await cluster.rss()).map((bytes) => bytes / 1e6))
  }
  await cluster.stopLoad()
  return samples
}

/** Judges the second half only: the JIT compiler and the garbage collector settle in the first. */
function memoryResults(samples: readonly (readonly number[])[]): Result[] {
  const late = samples.slice(samples.length >> 1)
  return NAMES.flatMap((name, i) => {
    const values = late.map((sample) => sample[i]!)
    const named = { suite: 'soak', case: name }
    const perMinute = (slope(values) * 60) / SAMPLE_INTERVAL_S
    return [
      summarize({ ...named, metric: 'rss', unit: 'MB', values }),
      summarize({ ...named, metric: 'slope', unit: 'MB/min', values: [perMinute] }),
      summarize({
        ...named,
        metric: 'growth',
        unit: '% of it',
        values: [growth(values) * 100],
        aim: { atMost: TOLERANCE * 100 },
      }),
    ]
  })
}

/** Counts the kinds of timers and handles whose number has changed. */
function handleResults(before: readonly Handles[], after: readonly Handles[]): Result[] {
  return NAMES.map((name, i) => {
    const kinds = new Set([...Object.keys(before[i]!), ...Object.keys(after[i]!)])
    const changed = [...kinds].filter(
      (kind) => !isDeepStrictEqual(before[i]![kind], after[i]![kind]),
    )
    return summarize({
      suite: 'soak',
      case: name,
      metric: 'handles',
      unit: 'kinds changed',
      values: [changed.length],
      aim: { atMost: 0 },
    })
  })
}

const leaderResult = (elections: number): Result =>
  summarize({
    suite: 'soak',
    case: 'leader',
    metric: 'elections',
    unit: 'that nothing caused',
    values: [elections],
    aim: { atMost: 0 },
  })
