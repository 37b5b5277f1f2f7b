import {
  defer,
  distinctUntilChanged,
  filter,
  first,
  last,
  map,
  merge,
  NEVER,
  pairwise,
  repeat,
  switchMap,
  take,
  tap,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { fullMembers } from '../../lib/protocol/members.ts'
import { ConfigError, NoState, Overloaded, Timeout } from '../../lib/protocol/errors.ts'
import { isStateless } from '../../lib/protocol/witnesses.ts'
import { leaderOf, type State } from '../../lib/protocol/state.ts'
import type { Index, Millis, NodeId } from '../../lib/protocol/types.ts'
import type { MachineDriver } from '../machines/driver.ts'
import type { RaftNode } from '../../lib/types/node.ts'
import { deadline, requestOrThrow, statesOf, type CallContext } from './calls.ts'

const DEFAULT_TIMEOUT_MS = 30_000

type Driver = Pick<MachineDriver<never, unknown>, 'lastKnown'>

/** Creates `node.repair`. */
export function createRepair(
  node: CallContext,
  driver: Driver,
  scheduler: SchedulerLike,
): RaftNode<never, never>['repair'] {
  let isRunning = false
  return (options) =>
    defer(() => {
      const { from, timeout = DEFAULT_TIMEOUT_MS } = { ...options }
      if (isRunning) throw new Overloaded('another repair of this server is under way')
      isRunning = true
      const repaired$ = attempt(node, driver, from).pipe(repeat())
      return merge(failIfStuck(node, timeout, scheduler), repaired$).pipe(
        take(1),
        // Free the node before the caller gets the result: it may call again at once.
        tap({ complete: end, error: end, unsubscribe: end }),
        last(),
      )
    })

  function end(): void {
    if (isRunning) node.request({ type: 'repairCancelled' })
    isRunning = false
  }
}

/** Emits the index of the installed snapshot. Emits nothing if a snapshot of the leader has come between. */
const attempt = (node: CallContext, driver: Driver, from: NodeId): Observable<Index> =>
  statesOf(node).pipe(
    first(
      ({ disk, snapshots, comparison }) =>
        disk.isLoaded && !snapshots.restoring && !comparison.repair,
    ),
    switchMap((state) => {
      checkSource(state, from)
      requestOrThrow(node, { type: 'repairWanted', from, known: driver.lastKnown() })
      return statesOf(node)
    }),
    map(({ comparison }) => comparison.repair?.index),
    pairwise(),
    first(([before, now]) => before !== undefined && now === undefined),
    map(([index]) => index!),
    filter((index) => index === node.state.snapshots.latest?.index),
  )

function checkSource(state: State, from: NodeId): void {
  if (isStateless(state)) throw new NoState(leaderOf(state))
  const others = fullMembers(state.members).filter((id) => id !== state.config.id)
  if (others.includes(from)) return
  throw new ConfigError(
    'from',
    from,
    `another member with a state: ${others.join(', ') || 'there is none'}`,
  )
}

/** Restoring depends on no other server, so it has no deadline. */
const failIfStuck = (
  node: CallContext,
  timeout: Millis,
  scheduler: SchedulerLike,
): Observable<never> =>
  statesOf(node).pipe(
    map(({ snapshots }) => (snapshots.restoring ? 'restoring' : snapshots.receiving?.end)),
    distinctUntilChanged(),
    switchMap((progress) => (progress === 'restoring' ? NEVER : deadline(timeout, scheduler))),
    map(() => {
      throw new Timeout(timeout, 'unknown')
    }),
  )
