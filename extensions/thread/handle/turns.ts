import {
  concat,
  concatMap,
  defer,
  EMPTY,
  finalize,
  ignoreElements,
  NEVER,
  Observable,
  Subject,
  takeUntil,
  type Subscriber,
  type Subscription,
} from 'rxjs'
import { captureContext } from '../../../lib/support/asyncContext.ts'
import { monotonicScheduler as scheduler } from '../../../lib/support/monotonic.ts'
import { RunningHandler } from '../../../node/stop/runningHandler.ts'
import { sequence, settled, type Sequence } from '../../../node/streams/sequence.ts'
import { MAX_BUSY_MS } from '../../../node/streams/source.ts'
import type { Paced, Settlement, Turn } from '../link/shapes.ts'
import type { Life } from './life.ts'

/** A function of the application that the node waits for. */
export interface Handling<T> {
  readonly title: string
  readonly handle: (value: T) => unknown
  /** Whether its error ends the stream. Otherwise the node gets it. */
  readonly isFatal?: boolean
  /** Whether another server takes the work over, so that it must not begin late. */
  readonly needsLeadership?: boolean
}

/** Runs the handler for each turn that the node gives it, and emits the node's values. */
export const handled = <T>(
  { boundary, caller, ending$, withdrawals }: Life,
  turn$: Observable<Turn<T>>,
  { title, handle, isFatal = false, needsLeadership = false }: Handling<T>,
): Observable<T> =>
  defer(() => {
    const inContext = captureContext()
    const givenUp$ = new Subject<void>()
    let isGivenUp = false
    let lastSeen = 0
    const end$ = ending$.pipe(ignoreElements())
    const running = new Map<number, Subscription>()
    let busySince: number | undefined

    /** Waits for the next commit of a backlog: a busy application would otherwise handle one in each turn of its event loop. */
    function settle(turn: number, settlement: Settlement, isBacklog: boolean): void {
      if (isBacklog && scheduler.now() - (busySince ??= scheduler.now()) < MAX_BUSY_MS)
        return caller.tellAndWait('turns.settle', turn, settlement)
      busySince = undefined
      caller.tell('turns.settle', turn, settlement)
    }

    function begin(value: T, turn: number, isBacklog: boolean, subscriber: Subscriber<T>): void {
      lastSeen = turn
      let settlement: Settlement = 'aborted'
      const handler = new RunningHandler(title, () => settle(turn, settlement, isBacklog))
      handler.giveUp = () => ((isGivenUp = true), givenUp$.next(), handler.end())
      let hasBegun = false
      function* run(): Sequence {
        if (needsLeadership && !withdrawals.areKnown) yield withdrawals.known$
        try {
          const call = () => ((hasBegun = true), handler.call(() => handle(value)))
          yield* settled(call, NEVER, (code) => boundary.runHandler(handler, code))
          settlement = 'done'
        } catch (error) {
          if (isFatal) subscriber.error(error)
          else settlement = { error: caller.errors.pack(error) }
        }
        handler.end()
      }
      // The handler may end the subscription before it returns.
      const work$ = new Observable((own) => {
        own.add(() => (running.delete(turn), hasBegun ? handler.abandon() : handler.end()))
        subscriber.add(own)
        running.set(turn, own)
        return sequence(run, inContext).subscribe(own)
      })
      work$.subscribe()
    }

    const value$ = new Observable<T>((subscriber) =>
      turn$.pipe(finalize(() => caller.tell('turns.dropAfter', lastSeen))).subscribe({
        next: ([type, value, turn, isBacklog]) => {
          if (type === 'value') subscriber.next(value)
          else if (type === 'handle') begin(value, turn, isBacklog, subscriber)
          else running.get(turn)?.unsubscribe()
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      }),
    )
    return concat(
      value$.pipe(takeUntil(givenUp$)),
      defer(() => (isGivenUp ? end$ : EMPTY)),
    )
  })

/** Gives each value to a reader, and waits for what that returns. */
export const paced = <T>(
  { caller }: Life,
  paced$: Observable<Paced<T>>,
  read: (value: T) => unknown,
): Observable<T> =>
  defer(() => {
    const inContext = captureContext()
    return paced$.pipe(
      concatMap(([value, turn]) =>
        sequence<T>(function* (output) {
          yield* settled(() => read(value))
          output.next(value)
          if (turn !== undefined) caller.tell('turns.settle', turn, 'done')
        }, inContext),
      ),
    )
  })
