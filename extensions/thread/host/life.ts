import { defer, NEVER, noop, Observable, Subject, take } from 'rxjs'
import type { Boundary } from '../../../lib/boundary/boundary.ts'
import type { Millis } from '../../../lib/protocol/types.ts'
import type { TaskKind } from '../../../node/stop/work.ts'
import type { Callee } from '../link/callee.ts'
import type { AnyReplica } from './calls.ts'
import type { Turns } from './turns.ts'

/** A stop ends the live views by what its tasks have returned. Each of these stands for that, and never ends by itself. */
const STAND_INS: Record<TaskKind, () => unknown> = {
  observable: () => NEVER,
  promise: () => new Promise(noop),
  server: () => ({ getConnections: noop, once: noop }),
}

/** Lets the application take part in the stop of the node. */
export const lifeOf = (node: AnyReplica, boundary: Boundary, callee: Callee, turns: Turns) => ({
  /** The application begins its tasks in this turn. */
  stopping$: turns.handled<null>(
    (handle) =>
      new Observable(() =>
        node.onStop(Object.assign(() => handle(null), { title: 'the tasks of the application' })),
      ),
  ),

  /** Holds the stop until it is unsubscribed, and emits when the task is to abort. */
  task: (title: string, kind: TaskKind) =>
    new Observable<null>((subscriber) => {
      const task = (signal: AbortSignal): unknown => {
        if (signal.aborted) subscriber.next(null)
        else signal.addEventListener('abort', () => subscriber.next(null))
        return STAND_INS[kind]()
      }
      return node.onStop(Object.assign(task, { title }))
    }),

  refusing$: boundary.timing.refusing$!.pipe(take(1)),

  beforeClose$: turns.handled<null>(
    (handle) => new Observable(() => node.tools.beforeClose(defer(() => handle(null)))),
  ),

  /** Emits the failure, if there is one. The application unsubscribes after its last call, and the thread may then end. */
  ending$: new Observable((subscriber) => {
    subscriber.add(() => callee.wire.release())
    return node.tools.ending$.subscribe(() => {
      const refusal = boundary.refusal({})
      const failure = refusal && 'cause' in refusal ? { cause: refusal.cause } : undefined
      subscriber.next(failure && { cause: callee.errors.pack(failure.cause) })
      callee.errors.failure = failure
    })
  }),
})

const MAX_PULSE_MS = 1_000

/**
 * Emits pulses for the application to receive. If it receives nothing for `hangTimeout`, the node pauses until it does, as
 * it would in the application's own thread. So the cluster sees the hang, and moves leadership and consumers elsewhere.
 */
export function pulses(node: AnyReplica, callee: Callee, hangTimeout: Millis): Observable<null> {
  const pulse$ = new Subject<null>()
  const period = Math.min(MAX_PULSE_MS, hangTimeout / 4)
  // Counting periods ignores a pause of the whole process.
  let [received, silence] = [0, 0]
  const check = (): void => {
    const isSilent = callee.received === received && received < callee.sent
    received = callee.received
    silence = isSilent ? silence + period : 0
    if (received === callee.sent) return pulse$.next(null)
    if (silence < hangTimeout) return
    node.tools.report(
      'application-blocked',
      `the application has blocked its event loop for ${hangTimeout} ms, so the node pauses until it runs again, and other servers take over: shorten that work, or raise \`hangTimeout\` of startThread()`,
    )
    callee.waitUntil(() => callee.received > received)
  }
  const timer = setInterval(check, period).unref()
  node.tools.ending$.subscribe(() => clearInterval(timer))
  return pulse$
}
