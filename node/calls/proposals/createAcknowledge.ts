import { auditTime, Subject, takeUntil, type Observable, type SchedulerLike } from 'rxjs'
import type { Index } from '../../../lib/protocol/types.ts'
import type { NodeTools } from '../../../lib/types/toolTypes.ts'
import type { Sessions } from '../../machines/common/sessions.ts'
import type { Proposals } from './proposals.ts'

/** Acknowledgements wait this long for others, and for a next command that makes them needless. */
const DELAY_MS = 250

/** Freeing fewer bytes is not worth a write to every disk. */
const MIN_BYTES = 64 * 1024

interface AcknowledgeContext {
  readonly proposals: Pick<Proposals<never, never>, 'acknowledge'>
  readonly ending$: Observable<unknown>
}

/** Creates `tools.acknowledge`. A batch that gets lost is not repeated, because the results have a bound anyway. */
export function createAcknowledge(
  { proposals, ending$ }: AcknowledgeContext,
  sessions: () => Sessions,
  scheduler: SchedulerLike,
): NodeTools['acknowledge'] {
  const waiting = new Map<Index, number>()
  const added$ = new Subject<void>()
  added$.pipe(auditTime(DELAY_MS, scheduler), takeUntil(ending$)).subscribe(() => {
    let total = 0
    for (const [session, lowest] of waiting) {
      const bytes = sessions().bytesFreedBy({ session, lowest })
      if (bytes === 0) waiting.delete(session)
      total += bytes
    }
    if (total < MIN_BYTES) return
    for (const [session, lowest] of waiting) proposals.acknowledge({ session, lowest })
    waiting.clear()
  })
  return ({ index }, lowest) => {
    waiting.set(index, lowest)
    added$.next()
  }
}
