import { concatMap, defer, finalize, Observable, type Subscriber, type Subscription } from 'rxjs'
import { captureContext } from '../../../lib/support/asyncContext.ts'
import { monotonicScheduler as scheduler } from '../../../lib/support/monotonic.ts'
import { sequence, settled } from '../../../node/streams/sequence.ts'
import { MAX_BUSY_MS } from '../../../node/streams/source.ts'
import type { Paced, Settlement, Turn } from '../link/shapes.ts'
import type { Life } from './life.ts'
import { RunningTurn, type GivenTurn, type Handling } from './runningTurn.ts'

/** Runs the handler for each turn that the node gives it, and emits the node's values. */
export const handled = <T>(
  life: Life,
  turn$: Observable<Turn<T>>,
  handling: Handling<T>,
): Observable<T> =>
  defer(() => {
    const { caller } = life
    const inContext = captureContext()
    let lastSeen = 0
    const running = new Map<number, readonly [RunningTurn<T>, Subscription]>()
    let busySince: number | undefined

    /** Waits for the next commit of a backlog: a busy application would otherwise handle one in each turn of its event loop. */
    function settle(turn: number, settlement: Settlement, isBacklog: boolean): void {
      if (isBacklog && scheduler.now() - (busySince ??= scheduler.now()) < MAX_BUSY_MS)
        return caller.tellAndWait('turns.settle', turn, settlement)
      busySince = undefined
      caller.tell('turns.settle', turn, settlement)
    }

    function begin(given: GivenTurn<T>, subscriber: Subscriber<T>): void {
      const [, , turn, isBacklog] = given
      lastSeen = turn
      const work = new RunningTurn(life, handling, given, {
        subscriber,
        settle: (settlement) => settle(turn, settlement, isBacklog),
      })
      // The handler may end the subscription before it returns.
      const work$ = new Observable((own) => {
        own.add(() => (running.delete(turn), work.abandon()))
        subscriber.add(own)
        running.set(turn, [work, own])
        return sequence((output) => work.run(output), inContext).subscribe(own)
      })
      work$.subscribe()
    }

    return new Observable<T>((subscriber) =>
      turn$.pipe(finalize(() => caller.tell('turns.dropAfter', lastSeen))).subscribe({
        next: (event) => {
          if (event[0] === 'value') return subscriber.next(event[1])
          if (event[0] === 'handle') return begin(event, subscriber)
          const [work, subscription] = running.get(event[2]) ?? []
          if (event[0] === 'abort') subscription?.unsubscribe()
          else if (work !== undefined) work.isRecalled = true
        },
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      }),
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
