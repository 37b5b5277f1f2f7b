import type { SchedulerLike, Subscriber } from 'rxjs'
import type { Notice } from '../../lib/protocol/storage.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import type { Described, Storage } from '../../lib/types/adapterTypes.ts'
import type { Peer } from '../../lib/types/toolTypes.ts'
import { absenceWatch } from './absenceWatch.ts'
import { failureWatch } from './failureWatch.ts'
import { HangWatch } from './hangWatch.ts'
import { LeaderWatch } from './leaderWatch.ts'
import { stallWatch } from './stallWatch.ts'

/** Elections take less than this, so a longer time without a leader deserves a notice. */
const MIN_LEADERLESS_MS = 5_000

export type WatchedStep = Pick<Step, 'at' | 'state' | 'events' | 'applied'>

export interface WatchOptions {
  readonly electionTimeout: readonly [min: number, max: number]
  readonly scheduler: SchedulerLike
  readonly peer: (id: NodeId) => Peer
  readonly storage?: (Storage & Described) | undefined
}

export const engineNotice = (code: string, message: string, cause?: unknown): Notice => ({
  type: 'notice',
  source: 'engine',
  code,
  message,
  ...(cause !== undefined && { cause }),
})

export interface StepWatch {
  onStep(step: WatchedStep): void
  onEnd(): void
}

/**
 * Gives the subscriber the notices among the events, and adds those that no event brings: about failures, stalls and silence.
 * Its timers end with the subscription.
 */
export function watchSteps(
  { electionTimeout, scheduler, peer, storage }: WatchOptions,
  subscriber: Subscriber<Notice>,
): StepWatch {
  const report = (code: string, message: string, cause?: unknown): void =>
    subscriber.next(engineNotice(code, message, cause))
  const timeout = Math.max(MIN_LEADERLESS_MS, 10 * electionTimeout[1])
  const leaders = new LeaderWatch(report, peer, timeout, scheduler)
  const hangs = new HangWatch(report, timeout, scheduler, storage)
  const watchStalls = stallWatch((message) => report('event-loop-stalled', message))
  const failures = failureWatch((...args) => report('command-failed', ...args))
  const watchAbsences = absenceWatch((notice) => subscriber.next(notice), peer)
  let isRemoved = false
  subscriber.add(() => leaders.stop())
  subscriber.add(() => hangs.stop())
  return {
    onStep(step) {
      const { state } = step
      // The timers come first, because a subscriber may leave at any notice.
      hangs.onState(state)
      if (state.cluster.removedAt === undefined) leaders.onState(state)
      else leaders.stop()
      for (const event of step.events) {
        // A slow link repeats this one many times a second, and only for the timers.
        if (event.type === 'notice' && event.code !== 'peer-sending') subscriber.next(event)
      }
      if (state.cluster.removedAt !== undefined && !isRemoved) {
        isRemoved = true
        report('removed', 'the cluster has removed this server: stop it')
      }
      watchStalls(step)
      failures.onStep(step)
      if (!isRemoved) watchAbsences(step)
    },
    onEnd() {
      failures.onEnd()
      subscriber.complete()
    },
  }
}
