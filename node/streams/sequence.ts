import { EMPTY, NEVER, Observable, takeUntil } from 'rxjs'
import { isPromise } from '../machines/durable/tasks.ts'
import { captureContext, inOwnContext, type InContext } from '../../lib/support/asyncContext.ts'
import { endOfPromise, lazyWorkOf } from '../../lib/support/lazyWork.ts'

/** Like an async function. It yields an Observable to wait for its end, so it also runs in virtual time. */
export type Sequence<T = void> = Generator<Observable<unknown>, T, unknown>

/** Waits for an Observable, and returns its last value or throws its error. */
export function* lastOf<T>(source$: Observable<T>): Sequence<T> {
  return (yield source$) as T
}

/** Calls a handler, and waits for the work that it returns, or until `until$` emits. */
export function* settled(handle: () => unknown, until$: Observable<unknown> = NEVER): Sequence {
  // A new step has a new context, without what the last handler has entered.
  yield EMPTY
  const returned = handle()
  const work$ = lazyWorkOf(returned) ?? (isPromise(returned) ? endOfPromise(returned) : undefined)
  if (work$ !== undefined) yield abortable(work$).pipe(takeUntil(until$))
}

/** Aborted work has no outcome, so a teardown that throws counts no more than a promise that rejects. */
const abortable = (work$: Observable<unknown>): Observable<never> =>
  new Observable((subscriber) => {
    let hasEnded = false
    const working = work$.subscribe({
      error: (error: unknown) => ((hasEnded = true), subscriber.error(error)),
      complete: () => ((hasEnded = true), subscriber.complete()),
    })
    return () => {
      try {
        if (!hasEnded) working.unsubscribe()
      } catch {
        // The caller goes on to release what the work held.
      }
    }
  })

/**
 * Runs a sequence for each subscriber. It pulls its next step only after the last, and in a loop: `concatMap` would
 * buffer, and `repeat` would overflow the stack. Like an async function it keeps its `AsyncLocalStorage`, whoever ends a wait.
 */
export const sequence = <T>(
  start: (output: Output<T>) => Sequence,
  context?: InContext,
): Observable<T> =>
  new Observable<T>((subscriber) => {
    const inContext = context ?? captureContext()
    const steps = start(subscriber)
    let advance: (() => ReturnType<Sequence['next']>) | undefined
    let isLooping = false
    const waitFor = (step$: Observable<unknown>): void => {
      let last: unknown
      const waiting = step$.subscribe({
        next: (value) => (last = value),
        error: (error: unknown) => resume(() => steps.throw(error)),
        complete: () => resume(() => steps.next(last)),
      })
      subscriber.add(waiting)
    }
    const resume = (how: typeof advance): void => {
      advance = how
      if (!isLooping) inContext(loop, undefined)
    }
    const takeStep = (): void => {
      const step = advance!()
      advance = undefined
      if (step.done === true) subscriber.complete()
      else if (step.value === EMPTY) advance = () => steps.next()
      else if (!subscriber.closed) waitFor(step.value)
    }
    const loop = (): void => {
      isLooping = true
      try {
        while (advance !== undefined && !subscriber.closed) inOwnContext(takeStep)
      } catch (error) {
        subscriber.error(error)
      }
      isLooping = false
    }
    resume(() => steps.next())
  })

/** Takes the values of a sequence. A sequence that emits several in a row must stop when it is `closed`. */
export interface Output<T> {
  next(value: T): void
  readonly closed: boolean
}
