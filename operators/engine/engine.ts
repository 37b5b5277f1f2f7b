import { EMPTY, map, merge, scan, share, tap, type OperatorFunction } from 'rxjs'
import type { Event } from '../../lib/events.ts'
import { initialState } from '../../lib/state.ts'
import { reduce } from '../../lib/step.ts'
import { startTurn, finish, type Step } from '../../lib/turn.ts'
import { isDeferrable } from '../../lib/deferral.ts'
import type { MachineDriver } from './machine/driver.ts'
import { bufferTurn } from './bufferTurn.ts'
import { checkInitialMembers } from './checks.ts'
import { sealWhenReady } from './comparison/createSeal.ts'
import { deliver } from './effects/deliver.ts'
import { electionTimer } from './effects/electionTimer.ts'
import { heartbeats } from './effects/heartbeats.ts'
import { membershipTimer } from './effects/membershipTimer.ts'
import { noticeEnd } from './notices/adapterEnd.ts'
import { differenceNotices } from './notices/differenceNotices.ts'
import { identityNotices } from './notices/identityNotices.ts'
import { skipRoutine } from './skipRoutine.ts'
import { feedBack } from './loop.ts'
import { secondCluster, warnBeforeStop } from './secondCluster.ts'
import type { EngineSettings } from './settings.ts'
import { snapshotsAfterConsumers } from './streams/snapshotsAfterConsumers.ts'
import { persist } from './effects/persist.ts'
import { quorumTimer } from './effects/quorumTimer.ts'
import { withClock } from './wallClock.ts'

/**
 * The engine of a node. Timers, inbound messages and calls, such as proposals, merge into one stream of events. The
 * reducer turns the events of each turn into a step. Effects carry out the step, and their results are new events.
 */
export function engine(
  settings: EngineSettings,
  driver: MachineDriver<never, unknown>,
  upgrades: OperatorFunction<Step, Event> = () => EMPTY,
): OperatorFunction<Event, Step> {
  const { protocol, transport, electionTimeout, heartbeat, full$ } = settings
  const { random, turnScheduler, scheduler } = settings
  const { storage, apply } = driver
  const snapshots = snapshotsAfterConsumers(driver, settings)
  // Only a reducer has its clock by now. A database may go back to version 0.2 until a caller seals it.
  const needsNoSeal = () => protocol.machine?.hasClock !== true || driver.deduplicator().isSealed
  const seal = sealWhenReady(needsNoSeal, scheduler)
  const first = finish(startTurn(initialState(protocol)), [])
  return feedBack<Event, Step>((calls$, steps$, latest) => {
    const notable$ = steps$.pipe(skipRoutine(), share())
    const disk$ = steps$.pipe(persist(storage, scheduler), noticeEnd('storage', scheduler))
    const inbound$ = steps$.pipe(deliver(transport, scheduler), noticeEnd('transport', scheduler))
    const machine$ = merge(...[apply, snapshots, upgrades, seal].map((effect) => effect(steps$)))
    const timers$ = merge(
      steps$.pipe(electionTimer(electionTimeout, random, heartbeat, scheduler)),
      steps$.pipe(heartbeats(heartbeat, scheduler)),
      steps$.pipe(quorumTimer(scheduler)),
      notable$.pipe(membershipTimer(scheduler)),
    )
    const space$ = full$.pipe(
      map((isFull): Event => ({ type: 'full', isFull, at: scheduler.now() })),
    )
    const bootstrap$ = settings.initialMembers$.pipe(
      tap((members) => checkInitialMembers(protocol.id, members)),
      map((members): Event => ({ type: 'bootstrap', members, at: scheduler.now() })),
    )
    const notices$ = merge(
      notable$.pipe(identityNotices(scheduler)),
      notable$.pipe(differenceNotices(scheduler)),
      steps$.pipe(secondCluster(scheduler)),
    )

    return merge(disk$, inbound$, machine$, timers$, space$, bootstrap$, notices$, calls$).pipe(
      bufferTurn((event) => isDeferrable((latest() ?? first).state, event), turnScheduler),
      scan((step, events) => reduce(step.state, withClock(step.state, events, settings)), first),
      warnBeforeStop(settings),
    )
  })
}
