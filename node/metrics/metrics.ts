import { asyncScheduler, interval, Observable, take, type SchedulerLike } from 'rxjs'
import { boundaryOf } from '../../lib/boundary/boundary.ts'
import { HOT } from '../../lib/boundary/nodeRows.ts'
import { threadOf } from '../../lib/boundary/thread.ts'
import { ConfigError } from '../../lib/protocol/errors.ts'
import type { Millis } from '../../lib/protocol/types.ts'
import { archivesOf } from '../../lib/support/archives.ts'
import { monotonicScheduler } from '../../lib/support/monotonic.ts'
import type { CallCounts, RaftNode, Status } from '../../lib/types/node.ts'
import type { ClientCounts, RefusalReason } from '../../lib/types/toolTypes.ts'
import { Meter } from './meter.ts'
import type { Metrics } from './types.ts'
import { checkNames } from '../../lib/options/names.ts'

export interface MetricsOptions {
  /** Milliseconds between two emissions. Range: 1 or more. Default: 1,000. */
  readonly period?: Millis
  /** The clock of the node, if you gave it one. Default: the monotonic clock. */
  readonly scheduler?: SchedulerLike
}

/** Milliseconds between two timers that measure the delay of the event loop. */
const TIMER_PERIOD = 50

/**
 * Measures a node while there is a subscriber, and emits the result at once and after each period. Completes or errors
 * with the node.
 *
 * ```ts
 * metrics(node).subscribe(({ commitTime }) => console.log(quantile(commitTime, 0.99)))
 * ```
 *
 * Each subscription counts from 0. Share one if several parts of your program need the metrics.
 */
export function metrics(
  node: Pick<RaftNode<never, unknown>, 'status$' | 'callCounts'> &
    Partial<Pick<RaftNode<never, unknown>, 'trace$' | 'consumerStatus' | 'tools'>>,
  options: MetricsOptions = {},
): Observable<Metrics> {
  checkNames('metrics', options)
  const { period = 1_000, scheduler } = options
  if (!(period > 0 && period < 2 ** 31))
    throw new ConfigError('period', period, 'a time in ms above 0')
  const thread = threadOf(node)
  if (thread !== undefined)
    return boundaryOf(node)!.observable('metrics()', HOT, thread.stream('metrics', { period }))
  return new Observable((subscriber) => {
    const meter = new Meter()
    const earlierCalls = node.callCounts()
    const clients = clientsFromNow(node.tools?.clients)
    const { damagedFolders } = node.tools?.describe() ?? {}
    const healing = damagedFolders !== undefined && { damagedFolders }
    const clock = scheduler ?? monotonicScheduler
    const emit = (): void => {
      const status = latestStatus(node)
      if (status === undefined) return
      const calls = callsSince(node.callCounts(), earlierCalls)
      const measured = meter.read(status, calls, asyncScheduler.now(), clock.now())
      // A witness sees no commands, so each consumer would seem to make progress there.
      const isWitness = status.members.witnesses?.includes(status.id) === true
      const consumers = isWitness ? [] : node.consumerStatus?.()
      const archives = archivesOf(node, status.appliedIndex, measured.at)
      const optional = {
        ...healing,
        ...(consumers && { consumers }),
        ...(archives && { archives }),
      }
      subscriber.next({ ...measured, ...clients(), ...optional })
    }
    subscriber.add(
      node.trace$!.subscribe({
        next: (trace) => {
          if (trace.type === 'step') meter.onStep(trace.step)
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      }),
    )
    let last = clock.now()
    subscriber.add(
      interval(TIMER_PERIOD, scheduler).subscribe(() => {
        const now = clock.now()
        meter.eventLoopDelay.record(Math.max(0, now - last - TIMER_PERIOD))
        last = now
      }),
    )
    emit()
    subscriber.add(interval(period, scheduler).subscribe(emit))
  })
}

const callsSince = ({ reads, overloaded }: CallCounts, earlier: CallCounts): CallCounts => ({
  reads: {
    linearizable: reads.linearizable - earlier.reads.linearizable,
    within: reads.within - earlier.reads.within,
    atLeast: reads.atLeast - earlier.reads.atLeast,
    stale: reads.stale - earlier.reads.stale,
  },
  overloaded: overloaded - earlier.overloaded,
})

/** Returns a function that copies the counts, without the refusals before this call. */
function clientsFromNow(counts: ClientCounts | undefined): () => Pick<Metrics, 'clients'> {
  if (counts === undefined) return () => ({})
  const earlier = Object.entries(counts.refused) as [RefusalReason, number][]
  return () => {
    const refused = { ...counts.refused }
    for (const [reason, count] of earlier) refused[reason] -= count
    return { clients: { ...counts, refused } }
  }
}

/** `undefined` if the node has stopped. */
function latestStatus({ status$ }: Pick<RaftNode<never, unknown>, 'status$'>): Status | undefined {
  let latest: Status | undefined
  status$.pipe(take(1)).subscribe({ next: (status) => (latest = status), error: () => undefined })
  return latest
}
