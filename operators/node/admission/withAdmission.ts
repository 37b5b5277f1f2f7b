import { concatMap, defer, merge, takeUntil, type Observable, type Subscription } from 'rxjs'
import { codeOf } from '../../../lib/errors/raftError.ts'
import type { RequestHeader } from '../../../lib/requests/sessions.ts'
import { AbortSignals, checkSignal } from '../../support/abortSignals.ts'
import type { ProposalProgress, RaftNode, RequestId, SubmitObserver } from '../../types/node.ts'
import { failUnlessStarted } from '../failUnlessStarted.ts'
import { validateRequestId } from '../proposals/createPropose.ts'
import { Delayed, withDeadline, type Admission, type AdmissionContext } from './admission.ts'

type Calls<C, R> = Pick<RaftNode<C, R>, 'apply' | 'propose' | 'submit' | 'scheduler' | 'drain$'>

interface Context<C> extends AdmissionContext<C> {
  readonly admission: Admission<C>
  readonly find: (request: RequestHeader) => unknown
}

/** Sends every command of a defined machine through its {@link Admission}. */
export function withAdmission<C, R, N extends Calls<C, R>>(
  node: N & Calls<C, R>,
  context: Context<C>,
): N {
  const { admission, core } = context
  if (!admission.isNeeded) return node
  const drain$ = merge(node.drain$, admission.waiting.drain$.pipe(takeUntil(core.ending$)))
  return {
    ...node,
    apply: admittedApply<C, R>(node, context),
    propose: admittedPropose<C, R>(node, context),
    submit: admittedSubmit<C, R>(node, context),
    drain$,
    room$: drain$,
  }
}

function admittedApply<C, R>(
  node: Calls<C, R>,
  { admission, core, settings }: Context<C>,
): Calls<C, R>['apply'] {
  const signals = new AbortSignals()
  return (command, options) => {
    const admitted = admission.admit(command)
    if (!(admitted instanceof Delayed)) return node.apply(admitted, options)
    const { timeout = settings.proposeTimeout, signal } = options ?? {}
    const deadline = node.scheduler.now() + timeout
    return new Promise((resolve, reject) => {
      checkSignal(signal)
      const waiting: Subscription = withDeadline(
        admitted.command$,
        core.deadlines,
        timeout,
      ).subscribe({
        next: (valid) => {
          const left = Math.max(1, Math.ceil(deadline - node.scheduler.now()))
          resolve(node.apply(valid, { ...options, timeout: Math.min(timeout, left) }))
        },
        error: reject,
      })
      const cancel = (error: Error): void => (reject(error), waiting.unsubscribe())
      if (signal) waiting.add(signals.add(signal, () => cancel(signal.reason as Error)))
      failUnlessStarted(core, settings.turnScheduler, cancel)
    })
  }
}

/** A retry gets the result of its first attempt, whatever the schema says by then. */
const isApplied = (request: RequestId | undefined, { find }: Pick<Context<never>, 'find'>) =>
  request !== undefined && find(validateRequestId(request)) !== undefined

function admittedPropose<C, R>(node: Calls<C, R>, context: Context<C>): Calls<C, R>['propose'] {
  const { admission, core, settings } = context
  return (command, options) => {
    const { timeout = settings.proposeTimeout, request } = options ?? {}
    if (request !== undefined) validateRequestId(request)
    // All subscriptions share one proposal, so that the command is applied once.
    let proposal$: Observable<ProposalProgress<R>> | undefined
    const propose = (valid: C) => (proposal$ ??= node.propose(valid, options))
    return defer(() => {
      if (proposal$ !== undefined || isApplied(request, context)) return propose(command)
      const admitted = admission.admit(command)
      if (!(admitted instanceof Delayed)) return propose(admitted)
      return withDeadline(admitted.command$, core.deadlines, timeout).pipe(concatMap(propose))
    })
  }
}

function admittedSubmit<C, R>(node: Calls<C, R>, context: Context<C>): Calls<C, R>['submit'] {
  const { admission, settings } = context
  return (command, observer, options) => {
    const admitted = admission.admit(command, settings.proposeTimeout, options?.encoded?.length)
    if (admitted === command || isApplied(options?.request, context))
      return node.submit(command, observer, options)
    // The bytes are those from before the schema, and the caller may reuse them.
    const later = { ...options }
    delete later.encoded
    if (!(admitted instanceof Delayed)) return node.submit(admitted, observer, later)
    const submit = (valid: C): void => {
      if (later.ordered !== true) return node.submit(valid, observer, later)
      if (observer.closed === true) return
      // Later commands may have been refused by now, so a refusal of this one would break the order.
      const wait = (): void => admission.waiting.holdFirst(node.drain$, () => submit(valid))
      node.submit(valid, exceptOverloaded(observer, wait), later)
    }
    const error = (cause: unknown): void => observer.failed(cause as Error)
    admitted.command$.subscribe({ next: submit, error })
  }
}

const exceptOverloaded = <R>(
  observer: SubmitObserver<R>,
  onOverloaded: () => void,
): SubmitObserver<R> => ({
  get closed() {
    return observer.closed === true
  },
  applied: (result, index, term) => observer.applied(result, index, term),
  failed: (error) => (codeOf(error) === 'overloaded' ? onOverloaded() : observer.failed(error)),
})
