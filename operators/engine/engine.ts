import { map, scan, type OperatorFunction } from 'rxjs'
import type { Event } from '../../lib/events.ts'
import { initialState } from '../../lib/state.ts'
import { reduce } from '../../lib/step.ts'
import { startTurn, finish, type Step } from '../../lib/turn.ts'
import { isDeferrable } from '../../lib/leader.ts'
import type { MachineDriver } from './machine/driver.ts'
import { deliver } from './effects/deliver.ts'
import { electionTimer } from './effects/electionTimer.ts'
import { heartbeats } from './effects/heartbeats.ts'
import { identityNotices } from './notices/identityNotices.ts'
import { loop } from './loop.ts'
import type { EngineSettings } from './settings.ts'
import { persist } from './effects/persist.ts'
import { quorumTimer } from './effects/quorumTimer.ts'

/**
 * The engine of a node. Calls go in as events, and the reducer turns the events of each turn into a step. Effects carry
 * out the step, and their results come back as events.
 */
export function engine(
  {
    protocol,
    transport,
    electionTimeout,
    heartbeat,
    full$,
    random,
    turnScheduler,
    scheduler,
  }: EngineSettings,
  { storage, apply, snapshots }: MachineDriver<never, unknown>,
): OperatorFunction<Event, Step> {
  const state = initialState(protocol)
  return loop<Event, Step>(
    scan((step: Step, events) => reduce(step.state, events), finish(startTurn(state), [])),
    [
      persist(storage, scheduler), // what is on disk
      deliver(transport, scheduler), // messages of the peers
      apply, // results of committed commands
      snapshots, // chunks of the state machine's state
      electionTimer(electionTimeout, random, heartbeat, scheduler), // no leader for too long
      heartbeats(heartbeat, scheduler), // time for a heartbeat
      quorumTimer(scheduler), // a leader without a quorum
      () => full$.pipe(map((isFull) => ({ type: 'full', isFull, at: scheduler.now() }))), // space
      identityNotices(scheduler), // notices about the cluster's identity
    ],
    (event, step) => isDeferrable(step.state, event),
    turnScheduler,
  )
}
