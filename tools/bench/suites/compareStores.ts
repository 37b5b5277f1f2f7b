import { etcd, etcdIsAbsent } from '../etcd.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'
import {
  nameOf,
  ONE_WRITER,
  traffics,
  type MeasuredStore,
  type TrafficResult,
  type Traffic,
} from '../traffic.ts'

/** Starts a store that works in this directory. */
type StartStore = (directory: string) => Promise<MeasuredStore>

/** Creates a suite that measures stores in turns with etcd, if etcd is installed. */
export const storeSuite = (
  suite: Pick<Suite, 'name' | 'about'>,
  ours: readonly StartStore[],
): Suite => ({
  ...suite,
  notQuick: true,
  run: async (effort, { directory }, print) => {
    const { runs, seconds } = effort
    const absent = etcdIsAbsent()
    if (absent !== undefined) print(absent)
    const makes = [...ours, ...(absent === undefined ? [etcd] : [])]
    const contenders: MeasuredStore[] = []
    try {
      for (const make of makes) contenders.push(await make(directory))
      const [fresh] = await measureInTurns(contenders, [ONE_WRITER], 1, seconds)
      for (const contender of contenders) await contender.warmUp?.()
      const all = await measureInTurns(contenders, traffics(effort), runs, seconds)
      const found = [
        ...report(suite.name, fresh!, ', fresh'),
        ...all.flatMap((it) => report(suite.name, it)),
      ]
      if (ours.length > 0)
        print('All cases but "fresh" follow a warm-up, which ends with thousands of single writes.')
      print(formatResults(found))
      return found
    } finally {
      for (const contender of contenders) await contender.stop()
    }
  },
})

/** The runs of all stores under the same traffic. */
interface Turns {
  readonly traffic: Traffic
  readonly all: readonly { readonly name: string; readonly runs: TrafficResult[] }[]
}

async function measureInTurns(
  contenders: readonly MeasuredStore[],
  traffics: readonly Traffic[],
  runs: number,
  seconds: number,
): Promise<readonly Turns[]> {
  const turns = traffics.map((traffic): Turns => {
    return { traffic, all: contenders.map(({ name }) => ({ name, runs: [] })) }
  })
  let filled: number | undefined
  for (const { traffic, all } of turns) {
    if (filled !== traffic.bytes) {
      for (const contender of contenders) await contender.fill(traffic.bytes)
    }
    filled = traffic.bytes
    for (let run = 0; run < runs; run++) {
      for (const [i, contender] of contenders.entries()) {
        all[i]!.runs.push(await contender.measure(traffic, seconds))
      }
    }
  }
  return turns
}

const METRICS = [
  ['p50', 'p50'],
  ['p99', 'p99'],
  ['p99.9', 'p999'],
  ['max', 'max'],
] as const

function report(suite: string, { traffic, all }: Turns, suffix = ''): Result[] {
  const last = all.at(-1)!
  return all.flatMap(({ name, runs }) => {
    const named = { suite, case: `${name}: ${nameOf(traffic)}${suffix}` }
    const one = (metric: string, unit: string, read: (served: TrafficResult) => number): Result => {
      const values = runs.map(read)
      if (name === last.name) return summarize({ ...named, metric, unit, values })
      const baseline = { name: last.name, values: last.runs.map(read) }
      return summarize({ ...named, metric, unit, values, baseline })
    }
    return [
      one('throughput', 'ops/s', ({ rate }) => rate),
      ...METRICS.map(([metric, key]) => one(metric, 'ms', (served) => served[key])),
    ]
  })
}
