import { start, type Cluster, type Outcome } from '../harness/cluster.ts'
import type { Environment, Subject } from '../harness/server.ts'
import { summarizeRuns, type Result } from '../report/report.ts'
import type { Effort, Suite } from '../suite.ts'
import { header, rows } from '../report/table.ts'

/** A subject, and the baseline that it is compared with. */
interface EngineSuiteOptions extends Omit<Suite, 'run'> {
  readonly subject: Subject
  /** Default: replication without a protocol. */
  readonly baseline?: Subject
  /** A second baseline, for one command at a time. */
  readonly floor?: Subject
}

const ceiling: Subject = { name: 'ceiling', script: 'ceiling.ts', mode: '' }

/** The runs of all subjects under one load. */
interface Comparison {
  readonly outstanding: number
  readonly baseline: Outcome[]
  readonly subject: Outcome[]
  readonly floor: Outcome[]
}

type Side = Exclude<keyof Comparison, 'outstanding'>

export const engineSuite = ({ floor, ...given }: EngineSuiteOptions): Suite => {
  const { subject, baseline = ceiling, ...suite } = given
  const sides = { baseline, subject, ...(floor && { floor: floor }) }
  return {
    ...suite,
    run: async (effort, environment, print) => {
      const comparisons = await compare(sides, effort, environment)
      const found = comparisons.flatMap(({ outstanding, ...runs }) => {
        const named = (side: Side): string => `${sides[side]?.name} ${outstanding}`
        const beside = { name: named('baseline'), runs: runs.baseline }
        const measured = { name: named('subject'), runs: runs.subject }
        return [
          ...summarizeRuns(suite.name, beside),
          ...summarizeRuns(suite.name, measured, beside),
          ...compareWithFloor(
            suite.name,
            measured,
            { name: named('floor'), runs: runs.floor },
            floor,
          ),
        ]
      })
      print(`${header()}\n${rows(found)}`)
      return found
    },
  }
}

interface Runs {
  readonly name: string
  readonly runs: readonly Outcome[]
}

/** Compares latencies with the minimum cost of one command. */
function compareWithFloor(
  suite: string,
  { name, runs }: Runs,
  beside: Runs,
  floor: EngineSuiteOptions['floor'],
): Result[] {
  if (floor === undefined || beside.runs.length === 0) return []
  const latency = ({ metric }: Result): boolean => /^(p50|p99)$/.test(metric)
  const measured = { name: `${name} / ${floor.name}`, runs }
  return [...summarizeRuns(suite, beside), ...summarizeRuns(suite, measured, beside)].filter(
    latency,
  )
}

/** Loads of the warm-up: light ones alone would leave half of the code uncompiled. */
const WARM_UP_LOADS = [256, 4096]

/** Measures all subjects in turns under each load, so that disturbances of the machine affect all. */
async function compare(
  sides: Readonly<Partial<Record<Side, Subject>>>,
  effort: Effort,
  environment: Environment,
): Promise<Comparison[]> {
  const comparisons = effort.outstanding.map((outstanding) => empty(outstanding))
  for (let run = 0; run < effort.runs; run++) {
    const running: (readonly [Side, Cluster])[] = []
    try {
      for (const [side, subject] of Object.entries(sides)) {
        running.push([side as Side, await start(subject, environment)])
      }
      await compareOnce(running, effort, comparisons)
    } finally {
      for (const [, cluster] of running) await cluster.stop()
    }
  }
  return comparisons
}

const empty = (outstanding: number): Comparison => {
  return { outstanding, baseline: [], subject: [], floor: [] }
}

async function compareOnce(
  running: readonly (readonly [Side, Cluster])[],
  { seconds, warmup }: Effort,
  comparisons: readonly Comparison[],
): Promise<void> {
  const warm = running.filter(([side]) => side !== 'floor')
  for (const [, cluster] of warm) {
    for (const outstanding of WARM_UP_LOADS) {
      await cluster.measure({ outstanding }, warmup / WARM_UP_LOADS.length)
    }
  }
  for (const comparison of comparisons) {
    const { outstanding } = comparison
    for (const [side, cluster] of running) {
      if (side === 'floor' && outstanding > 1) continue
      comparison[side].push(await cluster.measure({ outstanding }, seconds))
    }
  }
}
