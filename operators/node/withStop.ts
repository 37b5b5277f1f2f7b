import {
  catchError,
  concat,
  defer,
  EMPTY,
  finalize,
  from,
  lastValueFrom,
  retry,
  switchMap,
  takeUntil,
  takeWhile,
  throwError,
  timeout,
  TimeoutError,
  timer,
  ignoreElements,
  type Observable,
} from 'rxjs'
import { ConfigError, messageOf, Stopped, TransferFailed } from '../../lib/errors.ts'
import { otherVoters } from '../../lib/state.ts'
import type { Millis } from '../../lib/types.ts'
import type { ClosableStorage } from './closableStorage.ts'
import type { Core } from './core.ts'
import { MAX_TIMER_MS } from '../support/deadlines.ts'
import type { MachineDriver } from '../machines/driver.ts'
import type { RaftNode, StopOptions } from '../types/node.ts'
import type { Reporting } from '../notices/notices.ts'

/** How often a stopping node looks whether its calls have ended. */
const POLL_MS = 5

/** Lets `node.stop` wait for the commits that consumers have in hand. */
export interface Handlers {
  /** No handler begins any more. */
  isStopping: boolean
  /** The consumers whose handler runs. */
  readonly running: Set<string>
}

interface StopContext extends Reporting {
  readonly core: Pick<
    Core<never, never>,
    'state' | 'isAwaited' | 'isStarted' | 'isStopped' | 'disconnect'
  >
  readonly driver: Pick<MachineDriver<never, unknown>, 'released' | 'hasQueries'>
  readonly storage: ClosableStorage
  readonly handlers: Handlers
}

type Unstoppable<C, R, Q, A, S> = Omit<RaftNode<C, R, Q, A, S>, 'stop'>

/**
 * Adds `node.stop`. New commands and queries then fail without effect, so that those under way can end. They pass while
 * the stop waits for a handler, because nothing tells the calls of that handler from others.
 */
export function withStop<C, R, Q, A, S>(
  node: Unstoppable<C, R, Q, A, S>,
  context: StopContext,
): RaftNode<C, R, Q, A, S> {
  let stopped: Promise<void> | undefined
  let awaitsHandlers = true
  const isRefusing = (): boolean =>
    stopped !== undefined && !(awaitsHandlers && context.handlers.running.size > 0)
  const refusal = (): Stopped => new Stopped('none')
  return {
    ...node,
    apply: (command, options) =>
      isRefusing() ? Promise.reject(refusal()) : node.apply(command, options),
    propose: (command, options) =>
      isRefusing() ? throwError(refusal) : node.propose(command, options),
    query: (query, options) => (isRefusing() ? throwError(refusal) : node.query(query, options)),
    readIndex: (options) => (isRefusing() ? throwError(refusal) : node.readIndex(options)),
    submit: (command, observer, options) =>
      isRefusing() ? observer.failed(refusal()) : node.submit(command, observer, options),
    stop: async ({ timeout = 5_000, snapshot = false } = {}) => {
      if (!(timeout > 0 && timeout <= MAX_TIMER_MS)) {
        throw new ConfigError('timeout', timeout, `more than 0 and at most ${MAX_TIMER_MS} ms`)
      }
      context.handlers.isStopping = true
      const onCallsEnded = (): void => void (awaitsHandlers = false)
      stopped ??= lastValueFrom(stop(node, context, { timeout, snapshot }, onCallsEnded), {
        defaultValue: undefined,
      })
      return stopped
    },
  }
}

/** Each phase must end by its share of the time, so that one that hangs leaves time for the others. */
function stop(
  node: Pick<RaftNode<never, never>, 'id' | 'scheduler' | 'transfer' | 'leader$' | 'snapshot'>,
  { core, driver, storage, notices, handlers }: StopContext,
  options: Required<StopOptions>,
  onCallsEnded: () => void,
): Observable<never> {
  const { scheduler } = node
  const begun = scheduler.now()
  const left = (share: number): Millis =>
    Math.max(1, begun + share * options.timeout - scheduler.now())
  const phase = (task: string, share: number, work: () => Observable<unknown>): Observable<never> =>
    defer(() => work().pipe(ignoreElements(), timeout({ first: left(share), scheduler }))).pipe(
      catchError((error: unknown) => {
        const reason = error instanceof TimeoutError ? 'the time was up' : messageOf(error)
        notices.report('stop-cut-short', `the node stops, but could not ${task}: ${reason}`)
        return EMPTY
      }),
    )
  const { isStarted } = core
  const isRunning = (): boolean => isStarted && !core.isStopped
  const isBusy = (): boolean =>
    isRunning() && (core.isAwaited || handlers.running.size > 0 || driver.hasQueries?.() === true)
  const isLeading = (): boolean =>
    isRunning() && core.state.role.type === 'leader' && otherVoters(core.state).length > 0
  const close$ = defer(() => {
    const closeStorage$ = storage.detach()
    core.disconnect()
    // The directory comes last: the next process waits for it, and then needs the port and the database.
    return concat(
      phase('close its database', 0.9, () => (isStarted ? from(driver.released ?? EMPTY) : EMPTY)),
      phase('close its storage', 1, () => closeStorage$),
    )
  })
  return concat(
    phase('finish its calls', 0.5, () =>
      timer(0, POLL_MS, scheduler).pipe(takeWhile(isBusy), finalize(onCallsEnded)),
    ),
    phase('transfer the leadership', 0.8, () =>
      isLeading() ? transfer(node, core.state.config.electionTimeoutMax) : EMPTY,
    ),
    phase('take a snapshot', 0.8, () =>
      options.snapshot && isRunning() ? node.snapshot() : EMPTY,
    ),
    close$,
  )
}

/** Completes when another server leads: the transfer target may need this server's vote. */
function transfer(
  node: Pick<RaftNode<never, never>, 'id' | 'scheduler' | 'transfer' | 'leader$'>,
  electionTimeout: Millis,
): Observable<unknown> {
  // After any other refusal the others elect a leader, unless they stop too.
  const whileBusy = (error: unknown): Observable<unknown> =>
    error instanceof TransferFailed && error.reason === 'busy'
      ? timer(POLL_MS, node.scheduler)
      : EMPTY
  const election$ = node.leader$.pipe(
    takeWhile((leader) => leader === undefined || leader.id === node.id),
    takeUntil(timer(electionTimeout, node.scheduler)),
  )
  return node.transfer().pipe(
    retry({ delay: whileBusy }),
    switchMap(() => election$),
  )
}
