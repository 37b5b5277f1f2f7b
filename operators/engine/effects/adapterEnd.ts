import { concatWith, defer, of, type MonoTypeOperatorFunction, type SchedulerLike } from 'rxjs'
import type { Event } from '../../../lib/protocol/events.ts'

const EFFECTS = { storage: 'saves nothing', transport: 'receives no message' }

/** Adds a notice when an adapter completes, which the merge of the engine would hide. */
export const noticeEnd = (
  source: 'storage' | 'transport',
  scheduler: SchedulerLike,
): MonoTypeOperatorFunction<Event> =>
  concatWith(
    defer(() =>
      of<Event>({
        type: 'notice',
        at: scheduler.now(),
        source,
        code: 'adapter-ended',
        message: `the ${source} has completed, so this server ${EFFECTS[source]} any more: restart it, and look for \`take\` or \`catchError\` around the ${source}`,
      }),
    ),
  )
