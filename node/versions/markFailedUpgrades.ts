import { defer, filter, map, throttleTime, type OperatorFunction, type SchedulerLike } from 'rxjs'
import { confirmedIndex } from '../../lib/protocol/comparison/judge.ts'
import type { Event } from '../../lib/protocol/events.ts'
import { isMarkedAsFailed } from '../../lib/protocol/entries/marks.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Index } from '../../lib/protocol/types.ts'
import { upgradeFailureIn } from '../machines/common/deduplication.ts'

const REPEAT_MS = 100

/**
 * The effect by which a leader writes into the log that a reducer's upgrade has failed on a majority. A server that
 * applies the entry later, with corrected code or with the old release, then lets it fail too.
 */
export const markFailedUpgrades =
  (scheduler: SchedulerLike): OperatorFunction<Step, Event> =>
  (steps$) =>
    defer(() => {
      let unmarked: readonly Index[] = []
      const hasAny = ({ applied }: Step): boolean => {
        for (const one of applied)
          if (upgradeFailureIn(one)) unmarked = [...unmarked, one.batch.index]
        return unmarked.length > 0
      }
      const findDue = ({ state }: Step): Index | undefined => {
        const { log, role } = state
        unmarked = unmarked.filter(
          (index) => index > log.base.index && !isMarkedAsFailed(log, index, state.commitIndex),
        )
        const isDue = (index: Index) =>
          confirmedIndex(state, index - 1) >= index && !isMarkedAsFailed(log, index)
        return role.type === 'leader' ? unmarked.find(isDue) : undefined
      }
      return steps$.pipe(
        filter(hasAny),
        throttleTime(REPEAT_MS, scheduler),
        map(findDue),
        filter((index) => index !== undefined),
        map((failedUpgrade): Event => ({
          type: 'markWanted',
          at: scheduler.now(),
          mark: { failedUpgrade },
        })),
      )
    })
