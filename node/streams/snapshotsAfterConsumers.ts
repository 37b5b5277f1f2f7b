import { Observable, tap, type OperatorFunction } from 'rxjs'
import type { Event } from '../../lib/protocol/events.ts'
import { batchesAfter, bytesAfter } from '../../lib/protocol/log.ts'
import { isWanted } from '../../lib/protocol/snapshots/take.ts'
import { BATCH_BYTES } from '../../lib/protocol/snapshots/threshold.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Index, Millis } from '../../lib/protocol/types.ts'
import type { MachineDriver } from '../machines/driver.ts'
import type { EngineSettings } from '../../lib/options/settings.ts'

type Chunk = Extract<Event, { type: 'captured' }>
type Positions = ReadonlyMap<string, Index>

/**
 * The driver's effect for snapshots, with the last chunk of each held back until all consumers have passed its entry.
 * Keeping the log would not do: a follower that gets the snapshot has no log before it, and may lead next.
 */
export const snapshotsAfterConsumers =
  (
    driver: Pick<MachineDriver<never, unknown>, 'snapshots' | 'facts'>,
    { maxConsumerLagBytes, scheduler }: EngineSettings,
  ): OperatorFunction<Step, Event> =>
  (steps$) =>
    new Observable<Event>((subscriber) => {
      let state: State
      let held: Chunk | undefined
      let lastSave = 0
      const tryRelease = (): void => {
        if (held === undefined) return
        const { positions } = driver.facts().consumers
        // A start drops a log that ends before the snapshot, and with it the commits that consumers need.
        const isLogSaved = state.pendingSaves.every(({ sequence }) => sequence > lastSave)
        if (positions.size > 0 && !isLogSaved && !state.disk.isFull) return
        const events = release(
          { ...held, at: scheduler.now() },
          state,
          positions,
          maxConsumerLagBytes,
        )
        if (events.length > 0) held = undefined
        for (const event of events) subscriber.next(event)
      }
      const onStep = (step: Step): void => {
        state = step.state
        if (state.snapshots.writing === undefined || step.capture === 'first') held = undefined
        tryRelease()
      }
      return steps$.pipe(tap(onStep), driver.snapshots).subscribe({
        next: (event) => {
          if (event.type !== 'captured' || !event.isLast) return subscriber.next(event)
          held = event
          lastSave = state.lastSave
          tryRelease()
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      })
    })

/** Returns the chunk, after a notice for each consumer that is given up. Returns nothing while it has to wait. */
function release(
  chunk: Chunk,
  state: State,
  positions: Positions,
  maxLag: number,
): readonly Event[] {
  if (positions.size === 0) return [chunk]
  const behind = [...positions].filter(
    ([, index]) => index < chunk.index && index >= state.log.base.index,
  )
  const isNear = (index: Index): boolean => lagOf(state, index) <= maxLag
  const slowest = Math.min(chunk.index, ...behind.map(([, index]) => index).filter(isNear))
  if (slowest < chunk.index && !isUrgent(state)) return []
  const notices = behind
    .filter(([, index]) => !isNear(index))
    .map(([name, index]) => givenUp(name, index, maxLag, chunk.at))
  // One entry more, because a start turns the first entry on disk into the base of the log.
  return [...notices, { ...chunk, keepAfter: slowest - 1 }]
}

/** A caller or a transfer must not hang on a consumer, and a full disk takes no positions. */
const isUrgent = (state: State): boolean => isWanted(state) || state.disk.isFull

/** The memory that the entries after `index` take. */
const lagOf = ({ log }: State, index: Index): number =>
  bytesAfter(log, index) + BATCH_BYTES * batchesAfter(log, index)

const givenUp = (name: string, index: Index, maxLag: number, at: Millis): Event => ({
  type: 'notice',
  at,
  source: 'engine',
  code: 'consumer-behind',
  message:
    `the consumer "${name}" stands at entry ${index}, over maxConsumerLagBytes (${maxLag}) behind: the log keeps ` +
    `its commits no longer. If it is out of use, call node.promises.forgetConsumer('${name}')`,
})
