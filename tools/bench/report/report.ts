import type { Outcome } from '../harness/cluster.ts'
import { ratios, spread, type Spread } from '../harness/statistics.ts'

/** One line of the report. */
export interface Result extends Spread {
  readonly suite: string
  readonly case: string
  readonly metric: string
  readonly unit: string
  readonly runs: number
  /** The value of each run, in order. */
  readonly values: readonly number[]
  /** Name of the baseline. */
  readonly ratioTo: string | null
  /** Median and range of the ratios of this case to its baseline, run by run. */
  readonly ratio: number | null
  readonly ratioMin: number | null
  readonly ratioMax: number | null
  /** Target of the ratio, or of the median without a baseline. */
  readonly target: number | null
  readonly met: boolean | null
}

/** One quantity, measured in several runs. */
export interface Quantity {
  readonly suite: string
  readonly case: string
  readonly metric: string
  readonly unit: string
  readonly values: readonly number[]
  /** The baseline, measured in turns with this case. */
  readonly baseline?: { readonly name: string; readonly values: readonly number[] } | undefined
  readonly aim?: Aim | undefined
}

export type Aim = { readonly atLeast: number } | { readonly atMost: number }

export function summarize({ values, baseline, aim, ...named }: Quantity): Result {
  const measured = spread(values)
  const beside = baseline && spread(ratios(values, baseline.values))
  const { median } = beside ?? measured
  return {
    ...identify(named),
    ...measured,
    runs: values.length,
    values,
    ratioTo: baseline?.name ?? null,
    ratio: beside?.median ?? null,
    ratioMin: beside?.min ?? null,
    ratioMax: beside?.max ?? null,
    target: aim === undefined ? null : 'atLeast' in aim ? aim.atLeast : aim.atMost,
    met: aim === undefined ? null : 'atLeast' in aim ? median >= aim.atLeast : median <= aim.atMost,
  }
}

const identify = ({ suite, case: name, metric, unit }: Omit<Quantity, 'values'>) => {
  return { suite, case: name, metric, unit }
}

/** One load on one cluster, measured in several runs. */
export interface Case {
  readonly name: string
  readonly runs: readonly Outcome[]
  /** Targets of the ratios to the baseline, by metric: minimum or maximum, whichever suits the metric. */
  readonly targets?: Targets | undefined
}

export type Targets = Readonly<Partial<Record<string, number>>>

interface Metric {
  readonly metric: string
  readonly unit: string
  readonly better: 'more' | 'less'
  readonly read: (run: Outcome) => number
}

const metrics: readonly Metric[] = [
  { metric: 'throughput', unit: 'commits/s', better: 'more', read: (run) => run.rate },
  { metric: 'p50', unit: 'ms', better: 'less', read: (run) => run.p50 },
  { metric: 'p99', unit: 'ms', better: 'less', read: (run) => run.p99 },
  { metric: 'p99.9', unit: 'ms', better: 'less', read: (run) => run.p999 },
  { metric: 'max', unit: 'ms', better: 'less', read: (run) => run.max },
  { metric: 'cpu', unit: 'µs/commit', better: 'less', read: (run) => run.cpu },
]

/** CPU and memory of each process, the leader first. */
const usage = (processes: number): Metric[] =>
  Array.from({ length: processes }, (_, i) => {
    const name = i === 0 ? 'leader' : `follower ${i}`
    const less = 'less' as const
    return [
      {
        metric: `cpu ${name}`,
        unit: 'cores',
        better: less,
        read: (run: Outcome) => run.processes[i]!.cpu,
      },
      {
        metric: `rss ${name}`,
        unit: 'MB',
        better: less,
        read: (run: Outcome) => run.processes[i]!.rss / 1e6,
      },
    ]
  }).flat()

/** Returns one result for each metric, compared with the baseline if there is one. */
export function summarizeRuns(suite: string, subject: Case, baseline?: Case): Result[] {
  const { name, runs, targets } = subject
  const processes = Math.min(
    ...[...runs, ...(baseline?.runs ?? [])].map((run) => run.processes.length),
  )
  return [...metrics, ...usage(processes)].map(({ metric, unit, better, read }) => {
    const target = baseline && targets?.[metric]
    return summarize({
      suite,
      case: name,
      metric,
      unit,
      values: runs.map(read),
      baseline: baseline && { name: baseline.name, values: baseline.runs.map(read) },
      aim: target === undefined ? undefined : aimOf(better, target),
    })
  })
}

const aimOf = (better: Metric['better'], target: number): Aim =>
  better === 'more' ? { atLeast: target } : { atMost: target }
