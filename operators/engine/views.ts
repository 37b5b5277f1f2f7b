import { distinctUntilChanged, filter, map, Observable, pipe, type OperatorFunction } from 'rxjs'
import type { Notice } from '../../lib/storage.ts'
import { silentServers } from '../../lib/identity.ts'
import { fullServers, leaderOf, type State } from '../../lib/state.ts'
import type { Step } from '../../lib/turn.ts'
import type { Index, Members, NodeId } from '../../lib/types.ts'
import type { Applied, Leader, RoleStatus, Status, Trace } from './node.ts'
import type { Event } from '../../lib/events.ts'

// The streams of a node, as operators on its states or steps.

export const leader: OperatorFunction<State, Leader | undefined> = pipe(
  map((state) => {
    const id = leaderOf(state)
    return id === undefined ? undefined : { id, term: state.term }
  }),
  distinctUntilChanged((a, b) => a?.id === b?.id && a?.term === b?.term),
)

export const role: OperatorFunction<State, RoleStatus> = pipe(
  filter(({ disk: { isLoaded } }) => isLoaded),
  map(({ role: { type }, term }) => ({ role: type, term })),
  distinctUntilChanged((a, b) => a.role === b.role && a.term === b.term),
)

export const members: OperatorFunction<State, Members> = pipe(
  map((state) => state.members),
  distinctUntilChanged(),
)

/** `countSessions`: the sessions are a part of the state machine's state. */
export const status = (
  countSessions: () => number,
  machineVersion: () => number = () => 0,
): OperatorFunction<State, Status> =>
  map((state) => ({
    id: state.config.id,
    role: state.role.type,
    term: state.term,
    leader: leaderOf(state),
    commitIndex: state.commitIndex,
    appliedIndex: state.appliedIndex,
    isCaughtUp: state.catchUp === 'done',
    lastIndex: state.log.lastIndex,
    snapshotIndex: state.snapshots.latest?.index ?? 0,
    sessions: countSessions(),
    machineVersion: machineVersion(),
    fingerprint: state.fingerprints.taken.at(-1),
    members: state.members,
    identity: state.cluster.identity,
    unidentified: state.cluster.identity.isConfirmed ? NONE : unidentified(state),
    full: fullServers(state),
  }))

const NONE: readonly NodeId[] = []

/** Only a leader knows which servers have stored the cluster's identity. */
const unidentified = (state: State): readonly NodeId[] =>
  state.role.type === 'leader'
    ? silentServers(state, state.role).filter((id) => id !== state.config.id)
    : NONE

export const commits =
  <C, R>(): OperatorFunction<Step, Applied<C, R>> =>
  (steps) =>
    new Observable((subscriber) =>
      steps.subscribe({
        next: ({ applied }) => {
          for (const { results } of applied) {
            for (const outcome of results) subscriber.next(outcome as Applied<C, R>)
          }
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      }),
    )

export const restored: OperatorFunction<Step, Index> = (steps) =>
  flatten(steps, ({ restore }) => (restore?.isLast === true ? [restore.mark.index] : []))

/** `restored` for a durable machine: its database covers a snapshot, and often entries after it. */
export const covered: OperatorFunction<Step, Index> = (steps) =>
  flatten(steps, ({ events }) =>
    events.flatMap((event) => {
      if (event.type === 'pieceRestored') return event.isLast ? [event.index] : []
      return event.type === 'applied' && event.batches[0]?.isCovered === true ? [event.index] : []
    }),
  )

export const trace: OperatorFunction<Step, Trace> = (steps) =>
  flatten(steps, (step) => {
    const own: Trace = { type: 'step', step }
    return step.events.some(isNotice) ? [...step.events.filter(isNotice), own] : [own]
  })

const isNotice = (event: Event): event is Extract<Event, Notice> => event.type === 'notice'

/** `concatMap` for arrays, without an inner Observable for each. */
function flatten<T, U>(source: Observable<T>, expand: (value: T) => readonly U[]): Observable<U> {
  return new Observable((subscriber) =>
    source.subscribe({
      next: (value) => {
        for (const item of expand(value)) subscriber.next(item)
      },
      error: (error: unknown) => subscriber.error(error),
      complete: () => subscriber.complete(),
    }),
  )
}
