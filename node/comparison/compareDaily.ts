import { EMPTY, filter, mergeMap, of, pipe, type OperatorFunction } from 'rxjs'
import { canAllScan } from '../../lib/protocol/comparison/audit.ts'
import { otherFullMembers } from '../../lib/protocol/comparison/lostState.ts'
import { auditTicket } from '../../lib/protocol/entries/barriers.ts'
import type { Event } from '../../lib/protocol/events.ts'
import { isCaughtUp } from '../../lib/protocol/additions/health/readiness.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Millis } from '../../lib/protocol/types.ts'
import { isStateless } from '../../lib/protocol/additions/cluster/witnesses.ts'
import type { EngineSettings } from '../../lib/options/settings.ts'
import type { DurableMachine } from '../../lib/types/durableMachine.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
/** How often a server looks at the wall clock, and repeats a request. */
const LOOK_MS = 10_000

/** The effect that asks for the daily comparison of databases. Heartbeats make enough steps, so it needs no timer. */
export function compareDaily(
  { now, scheduler }: EngineSettings,
  machine: Pick<DurableMachine<never, unknown>, 'openFindings' | 'version'>,
): OperatorFunction<Step, Event> {
  let lookedAt = -Infinity
  let hasSeenDoubt = false
  return pipe(
    filter(({ state, at }) => at - lookedAt >= LOOK_MS && takesPart(state)),
    mergeMap(({ state }) => {
      // A doubt about the database makes the comparison overdue, which also outlasts a restart.
      if (!hasSeenDoubt && machine.openFindings?.doubt !== undefined) {
        hasSeenDoubt = true
        return of<Event>({ type: 'dayBegun', at: scheduler.now(), time: now() - 2 * DAY_MS })
      }
      const [at, time] = [(lookedAt = scheduler.now()), now()]
      const { dailyAt } = state.comparison.audit.saved
      if (dailyAt === undefined) return of<Event>({ type: 'dayBegun', at, time })
      if (!isDue(state, time - dailyAt)) return EMPTY
      const ticket = auditTicket('daily', `${state.config.id} ${dailyAt}`)
      return of<Event>({ type: 'reportsWanted', at, ticket })
    }),
  )
}

const takesPart = (state: State): boolean =>
  state.config.machine?.canScan === true &&
  isCaughtUp(state) &&
  !isStateless(state) &&
  otherFullMembers(state).length > 0

/** A follower asks only if the leader has not: that one may be new. A clock may also have been far ahead. */
const isDue = (state: State, age: Millis): boolean =>
  Math.abs(age) >= DAY_MS + (state.role.type === 'leader' ? 0 : HOUR_MS) && canAllScan(state)
