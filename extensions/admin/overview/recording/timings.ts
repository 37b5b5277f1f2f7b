import { histogramSince, quantile, type Histogram, type Metrics } from 'rxraft/metrics'
import type { Facts, WriteTimes } from '../report.ts'

/** Milliseconds over which the medians are taken. */
const WINDOW = 5_000

export interface Timings {
  /** The metrics at the start of the window. */
  readonly first?: Metrics
  readonly latest?: Metrics
  /** Times stay as they are while there is nothing to measure. */
  readonly facts: Partial<Pick<Facts, 'diskWrite' | 'eventLoopDelay' | 'write' | 'snapshots'>>
}

export const NO_TIMINGS: Timings = { facts: {} }

type Measure = (
  select: (metrics: Metrics) => Histogram | undefined,
  share?: number,
) => number | undefined

/** Renews the times at the end of each window. Shows the first ones as soon as there are any. */
export function timingsAfter({ first, facts }: Timings, latest: Metrics): Timings {
  const measure: Measure = (select, share = 0.5) => {
    const [later, earlier] = [select(latest)!, first && select(first)]
    const ms = quantile(earlier ? histogramSince(later, earlier) : later, share)
    // JSON has no infinity.
    return ms && Math.min(ms, later.bounds.at(-1)!)
  }
  const isOver = first === undefined || Math.abs(latest.at - first.at) >= WINDOW
  const renew = <T>(known: T | undefined, measured: () => T | undefined): T | undefined =>
    isOver ? (measured() ?? known) : (known ?? measured())
  const diskWrite = renew(facts.diskWrite, () => measure((it) => it.saveTime))
  const eventLoopDelay = renew(facts.eventLoopDelay, () => measure((it) => it.eventLoopDelay))
  const write =
    latest.role === 'leader' ? renew(facts.write, () => writeTimes(latest, measure)) : null
  const { taken, duration } = latest.snapshots
  return {
    first: isOver ? latest : first,
    latest,
    facts: {
      ...(diskWrite !== undefined && { diskWrite }),
      ...(eventLoopDelay !== undefined && { eventLoopDelay: Math.round(eventLoopDelay) }),
      write: write ?? null,
      snapshots: { count: taken, took: Math.round(duration.sum) },
    },
  }
}

function writeTimes({ peers }: Metrics, measure: Measure): WriteTimes | undefined {
  const commit = measure((it) => it.commitTime)
  if (commit === undefined) return undefined
  const apply = measure((it) => it.applyTime) ?? 0
  const acked = peers.flatMap(({ id }) => {
    const ms = measure((it) => it.peers.find((peer) => peer.id === id)?.ackTime)
    return ms === undefined ? [] : [[id, ms] as const]
  })
  return {
    queue: measure((it) => it.queueTime) ?? 0,
    disk: measure((it) => it.saveTime) ?? 0,
    peers: Object.fromEntries(acked),
    commit,
    apply,
    slow: measure((it) => it.commitTime, 0.99)! + (measure((it) => it.applyTime, 0.99) ?? 0),
  }
}
