import { defer, map, merge, scan, tap, type Observable, type OperatorFunction } from 'rxjs'
import type { Event } from '../../lib/protocol/events.ts'
import { initialState } from '../../lib/protocol/state.ts'
import { reduce } from '../../lib/protocol/step.ts'
import { startTurn, finish, type Step } from '../../lib/protocol/turn.ts'
import { isDeferrable } from '../../lib/protocol/additions/shortcuts/deferral.ts'
import type { Millis } from '../../lib/protocol/types.ts'
import type { Storage } from '../../lib/types/adapterTypes.ts'
import { bufferTurn } from './bufferTurn.ts'
import { checkInitialMembers } from '../../lib/options/checks.ts'
import { deliver } from './effects/deliver.ts'
import { electionTimer } from './effects/electionTimer.ts'
import { heartbeats } from './effects/heartbeats.ts'
import { membershipTimer } from './effects/membershipTimer.ts'
import { noticeEnd } from './effects/adapterEnd.ts'
import { feedBack } from './loop.ts'
import type { EngineSettings } from '../../lib/options/settings.ts'
import { persist } from './effects/persist.ts'
import { quorumTimer } from './effects/quorumTimer.ts'
import { Steps, type Concern } from './concerns.ts'
import { withClock } from './wallClock.ts'

/** Carries out its part of the steps that concern it. What it emits goes into the next step. */
export type Effect = (steps: Steps) => Observable<Event>

/** The effect that runs an operator on the steps of a concern. */
export const on =
  (concern: Concern, operator: OperatorFunction<Step, Event>): Effect =>
  (steps) =>
    operator(steps.about(concern))

/** What a node adds to the protocol. The order of each list decides the order of its events. */
export interface Parts {
  readonly storage: Storage
  readonly effects: readonly Effect[]
  /** Operators on the notable steps. */
  readonly watchers: readonly OperatorFunction<Step, Event>[]
  /** The time of the last applied stamp, which the log may have dropped. */
  readonly lastTime: () => Millis
}

/**
 * The engine of a node. Timers, inbound messages and calls, such as proposals, merge into one stream of events. The
 * reducer turns the events of each turn into a step. Effects carry out the step, and their results are new events.
 */
export function engine(
  settings: EngineSettings,
  { storage, effects, watchers, lastTime }: Parts,
): OperatorFunction<Event, Step> {
  const { protocol, transport, electionTimeout, heartbeat, full$ } = settings
  const { random, turnScheduler, scheduler } = settings
  const first = finish(startTurn(initialState(protocol)), [])
  const circle = (steps: Steps) =>
    feedBack<Event, Step>(steps, (calls$) => {
      const notable$ = steps.about('notable')
      const disk$ = steps
        .about('disk')
        .pipe(persist(storage, scheduler), noticeEnd('storage', scheduler))
      const inbound$ = steps
        .about('network')
        .pipe(deliver(transport, scheduler), noticeEnd('transport', scheduler))
      const effects$ = merge(...effects.map((effect) => effect(steps)))
      const timers$ = merge(
        steps.about('all').pipe(electionTimer(electionTimeout, random, heartbeat, scheduler)),
        steps.about('leading').pipe(heartbeats(heartbeat, scheduler)),
        steps.about('leading').pipe(quorumTimer(scheduler)),
        notable$.pipe(membershipTimer(scheduler)),
      )
      const space$ = full$.pipe(
        map((isFull): Event => ({ type: 'full', isFull, at: scheduler.now() })),
      )
      const bootstrap$ = settings.initialMembers$.pipe(
        tap((members) => checkInitialMembers(protocol.id, members)),
        map((members): Event => ({ type: 'bootstrap', members, at: scheduler.now() })),
      )
      const watchers$ = merge(...watchers.map((watcher) => watcher(notable$)))

      return merge(disk$, inbound$, effects$, timers$, space$, bootstrap$, watchers$, calls$).pipe(
        bufferTurn((event) => isDeferrable(steps.latest.state, event), turnScheduler),
        scan(
          (step, events) => reduce(step.state, withClock(step.state, events, settings, lastTime)),
          first,
        ),
      )
    })
  return (calls$) => defer(() => calls$.pipe(circle(new Steps(first))))
}
