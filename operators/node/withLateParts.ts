import {
  catchError,
  concatMap,
  defer,
  endWith,
  finalize,
  identity,
  ignoreElements,
  map,
  Observable,
  of,
  share,
  tap,
  throwError,
  timeout,
  type SchedulerLike,
} from 'rxjs'
import { CommandFailed, Timeout } from '../../lib/errors.ts'
import type { Millis } from '../../lib/types.ts'
import type { LateParts } from '../types/machine.ts'
import type { RaftNode } from '../types/node.ts'
import { MAX_TIMER_MS } from '../support/deadlines.ts'
import { failUnlessStarted, type StartState } from './failUnlessStarted.ts'

interface Context {
  readonly core: StartState
  readonly driver: { version(): number }
  readonly settings: { readonly proposeTimeout: Millis; readonly turnScheduler: SchedulerLike }
}

type Calls<C, R> = Pick<RaftNode<C, R>, 'apply' | 'propose' | 'submit' | 'readIndex' | 'scheduler'>

/** The command fails as it would in the log, but it can succeed after the upgrade. */
function refusal(part: string, since: number, version: number): Error {
  const message = `there is no part "${part}" before version ${since}, and the cluster has version ${version}: deploy it on all servers, and call node.upgrade()`
  return Object.assign(new CommandFailed(0, new TypeError(message)), { retryable: true })
}

/**
 * Keeps the commands of a part out of the log until its version is in force. In the log they would reach the main part,
 * as they do on the servers that lack the new one.
 */
export function withLateParts<C, R, N extends Calls<C, R>>(
  node: N & Calls<C, R>,
  machine: object & LateParts,
  context: Context,
): N {
  if (machine.since === undefined) return node
  const admit = createAdmission(node, machine, context)
  const { proposeTimeout } = context.settings
  const calls: Omit<Calls<C, R>, 'readIndex' | 'scheduler'> = {
    apply: (command, options) => {
      const { timeout = proposeTimeout, signal } = options ?? {}
      const admitted$ = admit(command, timeout)
      if (admitted$ === undefined) return node.apply(command, options)
      return new Promise((resolve, reject) => {
        signal?.throwIfAborted()
        const abort = (): void => (waiting.unsubscribe(), reject(signal!.reason as Error))
        signal?.addEventListener('abort', abort)
        const waiting = admitted$
          .pipe(finalize(() => signal?.removeEventListener('abort', abort)))
          .subscribe({
            next: (timeout) => resolve(node.apply(command, { ...options, timeout })),
            error: reject,
          })
      })
    },
    propose: (command, options) => {
      const proposal$ = node.propose(command, options)
      const { timeout = proposeTimeout } = options ?? {}
      return defer(() => admit(command, timeout)?.pipe(concatMap(() => proposal$)) ?? proposal$)
    },
    submit: (command, observer, options) => {
      const admitted$ = admit(command, Infinity)
      if (admitted$ === undefined) return node.submit(command, observer, options)
      // The caller may reuse its bytes.
      const later = options?.encoded
        ? { ...options, encoded: new Uint8Array(options.encoded) }
        : options
      admitted$
        .pipe(map(() => node.submit(command, observer, later)))
        .subscribe({ error: (error: unknown) => observer.failed(error as Error) })
    },
  }
  return { ...node, ...calls }
}

/** The returned function gives `undefined` for a command that may go at once, or else emits the time that it has left. */
function createAdmission(
  { readIndex, scheduler }: Pick<Calls<never, never>, 'readIndex' | 'scheduler'>,
  machine: LateParts,
  { core, driver, settings }: Context,
): (command: unknown, ms: Millis) => Observable<Millis> | undefined {
  const sinceOf = (command: unknown): number => {
    const { since = {} } = machine
    if (!Array.isArray(command) || typeof command[0] !== 'string') return 0
    if (since === 'unknown') return Infinity
    return Object.hasOwn(since, command[0]) ? since[command[0]]! : 0
  }
  const isEarly = (command: unknown): boolean => sinceOf(command) > driver.version()
  // This server may be behind, so only a read shows the version. Later commands wait too, which keeps their order.
  let isReading = false
  const onEnd = (): void => void (isReading = false)
  const once$ = new Observable<unknown>((subscriber) => {
    isReading = true
    failUnlessStarted(core, settings.turnScheduler, (error) => subscriber.error(error))
    return readIndex({ timeout: Infinity }).subscribe(subscriber)
  })
  // It ends without a value, because `share` is ready for the next read only by then.
  const read$ = once$.pipe(
    tap({ complete: onEnd, error: onEnd, unsubscribe: onEnd }),
    ignoreElements(),
    share(),
    endWith(0),
  )
  return (command, ms) => {
    if (!isReading && !isEarly(command)) return undefined
    const deadline = scheduler.now() + ms
    const late = () => throwError(() => new Timeout(ms, 'none'))
    return read$.pipe(
      catchError((error: unknown) => (isEarly(command) ? throwError(() => error) : of(0))),
      ms > MAX_TIMER_MS ? identity : timeout({ first: ms, scheduler, with: late }),
      map(() => {
        if (!isEarly(command)) return Math.max(1, deadline - scheduler.now())
        throw refusal((command as [string])[0], sinceOf(command), driver.version())
      }),
    )
  }
}
