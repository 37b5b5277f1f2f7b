import { noop, type Observable } from 'rxjs'
import { boundaryOf } from 'rxraft/internal'
import { checkCount, checkNames } from './checks.ts'
import type { LeaveOptions, ReplicaNode } from './node.ts'

/** Gets a cold stream that emits when the `timeout` of the leave is over. */
export type OnPause = (timeUp$: Observable<unknown>) => void

/** With this key among its options, `leave()` pauses after the work, until another call of it. */
export const ON_PAUSE = /* @__PURE__ */ Symbol.for('rxraft.onPause')

export const LEAVE_TIMEOUT_MS = 20_000

export const checkLeaveTimeout = (option: string, timeout: number | undefined): void =>
  timeout === undefined ? undefined : checkCount(option, timeout, 2 ** 31 - 1)

/**
 * Checks the options of `leave()`, and returns a function that begins it. That resolves when the work has ended, with a
 * cold stream that emits when the time is up. The replica serves calls until `node.leave()` ends it.
 * For rxraft's own entry points: it may change in any release.
 */
export function leaveInSteps(
  node: Pick<ReplicaNode<never, never>, 'leave'>,
  options: LeaveOptions = {},
): () => Promise<Observable<unknown>> {
  const boundary = boundaryOf(node)!
  boundary.checkArguments('leave', { kind: 'promise', hasOptions: true }, [options])
  checkNames('node.leave', options)
  checkLeaveTimeout('leave.timeout', options?.timeout)
  return () =>
    new Promise((resolve, reject) => {
      const pausing = { ...options, [ON_PAUSE]: resolve satisfies OnPause }
      // The second callback counts as an `await`, so a handler that closes the application does not wait for itself.
      node.leave(pausing).then(noop, reject)
    })
}
