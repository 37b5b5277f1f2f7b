import { asapScheduler } from 'rxjs'
import { afterPromises, isVirtual } from '../ambient.ts'
import type { Takers } from '../client/takers.ts'
import { isForPart } from '../protocol.ts'
import { kindOf, type Forecasts } from './forecasts.ts'
import { ignoreError, type CoordinationNode } from './node.ts'

/**
 * Lets a waiting worker ask directly behind a command that will call `enqueue`, so that both share one commit. It runs
 * beside the workers, and the forecasts may come from the thread of the node.
 */
export function handOver(
  { scheduler, tools }: CoordinationNode,
  takers: Takers,
  forecasts: Pick<Forecasts, 'change$' | 'nextJob'>,
): void {
  // Marble tests must keep their columns.
  if (isVirtual(scheduler) || afterPromises === undefined) return
  const queuesByKind = new Map<string, readonly string[]>()
  const expected = new Set<string>()

  function offerAll(): void {
    for (const queue of expected) {
      expected.delete(queue)
      const offer = takers.offer(queue)
      if (offer === undefined) continue
      ignoreError(forecasts.nextJob(queue, offer.token)).subscribe((id) => (offer.jobId = id))
      offer.taker.askAhead(offer)
    }
  }

  ignoreError(forecasts.change$).subscribe(([kind, queues]) =>
    queues.length > 0 ? queuesByKind.set(kind, queues) : queuesByKind.delete(kind),
  )
  ignoreError(tools?.proposing$).subscribe((command) => {
    if (queuesByKind.size === 0 || isForPart(command)) return
    for (const queue of queuesByKind.get(kindOf(command)) ?? []) {
      if (expected.size === 0) asapScheduler.schedule(offerAll)
      expected.add(queue)
    }
  })
}
