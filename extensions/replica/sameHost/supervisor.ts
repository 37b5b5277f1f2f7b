import type { Cluster, Worker } from 'node:cluster'
import {
  delay,
  EMPTY,
  ignoreElements,
  merge,
  mergeMap,
  noop,
  Observable,
  of,
  take,
  tap,
} from 'rxjs'
import type { Notice } from 'rxraft'
import { stopMessages, stopSignals, tolerateCancelledCalls } from 'rxraft/internal'
import { leavingOnSignal } from '../leave.ts'
import type { Companion } from '../loop.ts'
import type { ReplicaOptions } from '../options.ts'
import { list } from '../rules/doubts.ts'
import type { ReplicaEvent, Shortfall } from '../rules/state.ts'

/** How a process with `sameHost` deals with pm2 and `node:cluster`: rules 24 and 26 of docs/internals/replicas.md. */

type Replica = Parameters<Companion>[1]
type HandleSignals = ReplicaOptions<never, never, never>['handleSignals']

const signals = () => stopSignals() as NodeJS.Signals[]

const PASS_VOTE: ReplicaEvent = { type: 'leave', needsSuccessor: false, hasWork: true }

const STOP_MS = 1_000

/** As for `leave()`. */
const WORK_MS = 20_000

/** After a disconnect, the application has so long to begin a stop of its own, such as Nest's `app.close()`. */
const OWN_STOP_MS = 50

/** Replicas without `sameHost` do not load that module. */
const ownWorker = (): Worker | undefined =>
  (process.getBuiltinModule('node:cluster') as unknown as Cluster).worker

/** Each replica of this process that has no `handleSignals`, and how it passes its vote on. */
const listening = new Map<Replica, () => void>()

/** What a replica needs of its process. */
export interface Supervisor {
  readonly follow: (isLeaving: () => boolean, replica: Replica) => Observable<ReplicaEvent>
  /** Whether another process starts if this one ends. */
  readonly mayRestart: boolean
}

/** The key of a `Supervisor` among the options of a replica in a thread, which sees neither signals nor the primary. */
export const SUPERVISOR = /* @__PURE__ */ Symbol.for('rxraft.supervisor')

export const supervisorFor = (handleSignals: HandleSignals): Supervisor => ({
  follow: (isLeaving, replica) => followSupervisor(isLeaving, replica, handleSignals),
  get mayRestart() {
    const isSupervised = ownWorker() !== undefined || process.env.pm_id !== undefined
    return isSupervised && handleSignals !== false
  },
})

/** Leaves when the supervisor wants the process to end. Emits an event if only the vote is to go. */
function followSupervisor(
  isLeaving: () => boolean,
  replica: Replica,
  handleSignals: HandleSignals,
): Observable<ReplicaEvent> {
  if (handleSignals === false) return EMPTY
  const leave = leavingOnSignal(handleSignals ?? true, () => replica) as () => PromiseLike<unknown>
  const left$ = disconnected$.pipe(
    tap(tolerateCancelledCalls),
    delay(OWN_STOP_MS, replica.scheduler),
    tap((isOrphan) => {
      const left = isLeaving() ? undefined : leave()
      if (isOrphan) exitAfter([left ?? replica.leave()])
    }),
    ignoreElements(),
  )
  return handleSignals === undefined ? merge(left$, asked(replica), signalled(replica)) : left$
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

/**
 * pm2 expects the application to end itself after its message, and it may need the node until then. Whether it listens
 * cannot be told, because pm2 has listeners of its own. So the vote goes and the work ends, and the node runs on.
 */
const asked = ({ tools }: Replica): Observable<ReplicaEvent> =>
  stopMessages().pipe(
    take(1),
    tap(tolerateCancelledCalls),
    mergeMap(() => merge(tools.finishWork(timeUntilKill()), of(PASS_VOTE))),
  )

function timeUntilKill(): number {
  const given = Number(process.env.kill_timeout)
  return given > 0 && given < 2 ** 31 ? given : WORK_MS
}

const exitAfter = (stops: readonly PromiseLike<unknown>[]): void =>
  void Promise.allSettled(stops).then(() => process.exit())

const signalled = (replica: Replica): Observable<ReplicaEvent> =>
  new Observable((subscriber) => {
    if (listening.size === 0) for (const name of signals()) process.prependListener(name, onSignal)
    listening.set(replica, () => subscriber.next(PASS_VOTE))
    return () => {
      listening.delete(replica)
      if (listening.size === 0) for (const name of signals()) process.off(name, onSignal)
    }
  })

/** An application that listens ends the process itself, and may need the node until then. */
function onSignal(signal: NodeJS.Signals): void {
  tolerateCancelledCalls()
  const isAlone = process.listenerCount(signal) === 1
  // A wrapper such as `npm start` repeats the signal that the whole process tree has got.
  if (isAlone) process.on(signal, noop)
  // Listeners of the application and its libraries must find themselves alone, as they would without this one.
  process.off(signal, onSignal)
  if (isAlone) exitAfter([...listening.keys()].map((replica) => replica.leave()))
  else for (const passVote of listening.values()) passVote()
}

/** A node cannot change its place, so the process ends if a supervisor will start another. */
export function restartFor(
  { free }: Shortfall,
  replica: Replica,
  { mayRestart }: Supervisor,
): Observable<Notice> {
  if (!mayRestart) return EMPTY
  const message = `the cluster has no quorum, because no process has returned to ${list(free)}. This process has no vote, and ends so that the next one takes that place: start it again`
  const end = () =>
    void replica.stop({ timeout: STOP_MS }).finally(() => process.kill(process.pid, 'SIGTERM'))
  return of<Notice>({ type: 'notice', source: 'engine', code: 'replica-restarting', message }).pipe(
    tap({ complete: end }),
  )
}
