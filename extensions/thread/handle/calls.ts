import { defer, map, noop, of, tap, timer, type Observable } from 'rxjs'
import type { LeaveOptions } from 'rxraft/replica'
import { optionsFor } from '../../../lib/options/names.ts'
import { Stopped } from '../../../lib/protocol/errors.ts'
import { answerOf } from '../../../lib/support/answerOf.ts'
import { monotonicScheduler as scheduler } from '../../../lib/support/monotonic.ts'
import { callSafely } from '../../../lib/support/report.ts'
import type {
  ApplyOptions,
  ProposalProgress,
  ProposeOptions,
  StopOptions,
} from '../../../lib/types/node.ts'
import { validateRequestId } from '../../../node/calls/proposals/createPropose.ts'
import { checkStopTimeout } from '../../../node/stop/work.ts'
import { LEAVE_TIMEOUT_MS, ON_PAUSE, type OnPause } from '../../replica/leaveInSteps.ts'
import { ITEM } from '../link/items.ts'
import type { Recode } from '../link/shapes.ts'
import type { Life } from './life.ts'
import type { StopTasks } from './stopTasks.ts'

type Progress = ProposalProgress<unknown>

/** The counterpart of `host/calls.ts`. */
export function callsOf(life: Life, recode: Recode, tasks: StopTasks) {
  const { caller, boundary } = life
  const forget = (key: number): void => caller.tell('forget', key)
  const proposals = new FinalizationRegistry(forget)
  let lastKey = 0
  let leftBy: number | undefined
  const reject = (error: unknown): never => {
    throw boundary.rejection(error)
  }
  /** Once the thread has ended, it has nothing left to stop. */
  const stopping = (stopped: Promise<unknown>): Promise<void> =>
    stopped.then(noop, (error: unknown) => (caller.isClosed ? undefined : reject(error)))

  function watchApply(command: unknown, { signal, timeout, onQueued }: ApplyOptions) {
    const report = ([index, term]: unknown[]): void =>
      void (term !== undefined && callSafely(() => onQueued?.(index as number, term as number)))
    const call = () => caller.stream<unknown[]>('watchApply', life.encode(command), timeout)
    return answerOf(() => call().pipe(tap(report)), signal).then(([result]) => result, reject)
  }

  return {
    apply: (command: unknown, options?: ApplyOptions): Promise<unknown> =>
      (options?.signal ?? options?.onQueued)
        ? watchApply(command, options)
        : new Promise((next, fail) => {
            const error = (cause: unknown): void => fail(boundary.rejection(cause))
            const call = ['apply', life.encode(command), options?.timeout] as const
            const isShort = options?.timeout === undefined
            caller.open(call, { next, error, complete: noop }, isShort ? ITEM.apply : ITEM.open)
          }),

    propose(command: unknown, given: ProposeOptions = {}): Observable<Progress> {
      if (given.request) validateRequestId(given.request)
      const key = ++lastKey
      const sent: { bytes?: Uint8Array; applied?: Progress } = {}
      // Nobody can tell when the last retry has come, unless it has succeeded.
      const onProgress = (progress: Progress): void => {
        if (progress.type !== 'applied' || !proposals.unregister(sent)) return
        sent.applied = progress
        forget(key)
      }
      return defer(() => {
        const { applied, bytes } = sent
        if (applied !== undefined) return of({ ...applied })
        if (life.hasEnded) throw new Stopped(bytes ? 'unknown' : 'none', caller.errors.failure)
        // The codec reuses its memory.
        sent.bytes ??= new Uint8Array(life.encode(command))
        if (bytes === undefined) proposals.register(sent, key, sent)
        return caller
          .stream<Progress>('propose', key, sent.bytes, optionsFor('node.propose', given))
          .pipe(map(recode), tap(onProgress))
      })
    },

    ready: (options?: Pick<ApplyOptions, 'signal'>) =>
      answerOf(() => caller.stream('ready'), options?.signal),

    async stop(options: StopOptions = {}) {
      if (options.timeout !== undefined) checkStopTimeout(options.timeout)
      const stopped = caller.promise('node.stop', optionsFor('node.stop', options))
      tasks.beginAll()
      return stopping(stopped)
    },

    leave(options: LeaveOptions & { readonly [ON_PAUSE]?: OnPause } = {}) {
      const { timeout, waitForSuccessor, snapshot, [ON_PAUSE]: onPause } = options
      const deadline = (leftBy ??= scheduler.now() + (timeout ?? LEAVE_TIMEOUT_MS))
      const pause = () => onPause?.(defer(() => timer(deadline - scheduler.now(), scheduler)))
      const left$ = caller.stream('leave', { timeout, waitForSuccessor, snapshot }, !!onPause)
      const paused$ = left$.pipe(tap((isPause) => isPause === true && pause()))
      return stopping(answerOf(() => paused$)).then(pause)
    },
  }
}
