import type { Cluster, Worker } from 'node:cluster'
import {
  defer,
  delay,
  EMPTY,
  filter,
  fromEvent,
  map,
  ignoreElements,
  merge,
  Observable,
  of,
  tap,
} from 'rxjs'
import type { Notice } from 'rxraft'
import { leavingOnSignal } from '../leave.ts'
import type { Companion } from '../loop.ts'
import type { ReplicaOptions } from '../options.ts'
import { list } from '../rules/doubts.ts'
import type { ReplicaEvent, Shortfall } from '../rules/state.ts'

/** How a process with `sameHost` deals with pm2 and `node:cluster`: rules 24 and 26 of docs/internals/replicas.md. */

type Replica = Parameters<Companion>[1]
type HandleSignals = ReplicaOptions<never, never, never>['handleSignals']

const SIGNALS = ['SIGINT', 'SIGTERM'] as const

const PASS_VOTE: ReplicaEvent = { type: 'leave', needsSuccessor: false, hasWork: true }

const STOP_MS = 1_000

/** After a disconnect, the application has so long to begin a stop of its own, such as Nest's `app.close()`. */
const OWN_STOP_MS = 50

/** Replicas without `sameHost` do not load that module. */
const ownWorker = (): Worker | undefined =>
  (process.getBuiltinModule('node:cluster') as unknown as Cluster).worker

/** Each replica of this process that has no `handleSignals`, and how it passes its vote on. */
const listening = new Map<Replica, () => void>()

/** Leaves when the supervisor wants the process to end. Emits an event if only the vote is to go. */
export function followSupervisor(
  isLeaving: () => boolean,
  replica: Replica,
  handleSignals: HandleSignals,
): Observable<ReplicaEvent> {
  if (handleSignals === false) return EMPTY
  const leave = leavingOnSignal(handleSignals ?? true, () => replica) as () => PromiseLike<unknown>
  const left$ = disconnected$.pipe(
    delay(OWN_STOP_MS, replica.scheduler),
    tap((isOrphan) => {
      const left = isLeaving() ? undefined : leave()
      if (isOrphan) exitAfter([left ?? replica.leave()])
    }),
    ignoreElements(),
  )
  return merge(left$, asked$, handleSignals === undefined ? signalled(replica) : EMPTY)
}

/**
 * Emits whether the primary process has ended. `worker.disconnect()` sends no signal, and expects the worker to end once
 * nothing keeps it alive.
 */
const disconnected$ = new Observable<boolean>((subscriber) => {
  const worker = ownWorker()
  if (worker === undefined) return
  const onDisconnect = (): void => {
    const isOrphan = worker.exitedAfterDisconnect !== true
    // Otherwise Node.js exits at once, so that Ctrl-C would act as a crash of all workers.
    worker.exitedAfterDisconnect = true
    subscriber.next(isOrphan)
  }
  if (!worker.isConnected()) return subscriber.next(false)
  process.prependOnceListener('disconnect', onDisconnect)
  return () => process.off('disconnect', onDisconnect)
})

/** With `--shutdown-with-message`, pm2 sends this instead of a signal, and expects the application to end itself. */
const asked$ = defer(() =>
  process.env.shutdown_with_message === 'true'
    ? fromEvent(process, 'message', (it: unknown) => it)
    : EMPTY,
).pipe(
  filter((message) => message === 'shutdown'),
  map(() => PASS_VOTE),
)

const exitAfter = (stops: readonly PromiseLike<unknown>[]): void =>
  void Promise.allSettled(stops).then(() => process.exit())

const signalled = (replica: Replica): Observable<ReplicaEvent> =>
  new Observable((subscriber) => {
    // Listeners of the application and its libraries must find themselves alone, as they would without this one.
    if (listening.size === 0)
      for (const name of SIGNALS) process.prependOnceListener(name, onSignal)
    listening.set(replica, () => subscriber.next(PASS_VOTE))
    return () => {
      listening.delete(replica)
      if (listening.size === 0) for (const name of SIGNALS) process.off(name, onSignal)
    }
  })

/** An application that listens ends the process itself, and may need the node until then. */
function onSignal(signal: NodeJS.Signals): void {
  if (process.listenerCount(signal) > 0) for (const passVote of listening.values()) passVote()
  else exitAfter([...listening.keys()].map((replica) => replica.leave()))
}

/** A node cannot change its place, so the process ends if a supervisor will start another. */
export function restartFor(
  { free }: Shortfall,
  replica: Replica,
  handleSignals: HandleSignals,
): Observable<Notice> {
  const isSupervised = ownWorker() !== undefined || process.env.pm_id !== undefined
  if (!isSupervised || handleSignals === false) return EMPTY
  const message = `the cluster has no quorum, because no process has returned to ${list(free)}. This process has no vote, and ends so that the next one takes that place: start it again`
  const end = () =>
    void replica.stop({ timeout: STOP_MS }).finally(() => process.kill(process.pid, 'SIGTERM'))
  return of<Notice>({ type: 'notice', source: 'engine', code: 'replica-restarting', message }).pipe(
    tap({ complete: end }),
  )
}
