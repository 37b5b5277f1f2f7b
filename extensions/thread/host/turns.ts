import {
  AsyncSubject,
  defer,
  EMPTY,
  firstValueFrom,
  map,
  mergeMap,
  NEVER,
  Observable,
  take,
  tap,
  throwError,
} from 'rxjs'
import type { CommitBatch } from '../../../node/streams/feed.ts'
import type { Callee } from '../link/callee.ts'
import type { Paced, Settlement, Turn } from '../link/shapes.ts'
import type { Packed } from '../link/values/packed.ts'
import type { Withdrawals } from './withdrawals.ts'

/** A paced stream runs ahead of its reader by this many values or bytes. */
const AHEAD = { values: 256, bytes: 2 ** 20 }

/** A batch whose values are ready to cross. */
export type Offer = Omit<CommitBatch<unknown>, 'commits'> & { readonly packed: Packed }

type Handler<T> = (value: T, offer?: Offer) => Observable<never>
type Run<T> = (handle: Handler<T>) => Observable<T>

const withThen = <T>(source$: Observable<T>, end$: Observable<unknown> = source$): Observable<T> =>
  Object.assign(source$, { then: (resolve: () => void) => firstValueFrom(end$).then(resolve) })

/** Lets the node wait for code that runs in the application. */
export class Turns {
  readonly #open = new Map<number, AsyncSubject<Settlement>>()
  readonly #offers = new Map<number, Offer>()
  /** The turns of a stream that the application has just left. */
  #left: readonly number[] = []
  #last = 0
  #isSettling = false

  constructor(
    private readonly callee: Pick<Callee, 'errors' | 'sent'>,
    private readonly withdrawals: Pick<Withdrawals, 'add'>,
  ) {}

  settle(turn: number, settlement: Settlement): void {
    const settled$ = this.#open.get(turn)
    this.#open.delete(turn)
    this.#isSettling = true
    settled$?.next(settlement)
    settled$?.complete()
    this.#isSettling = false
  }

  /** The application has handled one value of a batch, and goes on with the next. */
  advance(turn: number): void {
    this.#offers.get(turn)?.advance()
  }

  /** A turn that was on its way to a stream which the application has left never begins, so nobody else would settle it. */
  dropAfter(lastSeen: number): void {
    for (const turn of this.#left) if (turn > lastSeen) this.settle(turn, 'aborted')
    this.#left = []
  }

  /** Gives `run` a handler that stands for the application's. */
  handled<T>(run: Run<T>): Observable<Turn<T>> {
    return defer(() => {
      let open: readonly number[] = []
      const turn$ = new Observable<Turn<T>>((subscriber) => {
        const emit = (event: Turn<T>): void => {
          if (event[0] === 'handle') open = [...open.filter((it) => this.#open.has(it)), event[2]]
          subscriber.next(event)
        }
        return run(this.#handlerFor(emit))
          .pipe(map((value) => ['value', value] as const))
          .subscribe(subscriber)
      })
      return turn$.pipe(tap({ unsubscribe: () => (this.#left = open) }))
    })
  }

  /**
   * The node aborts the Observable of a handler, and waits for its promise. Only the application sees which of them it is,
   * so this handler returns both.
   */
  #handlerFor<T>(emit: (turn: Turn<T>) => void): Handler<T> {
    return (value, offer) => {
      const [turn, settled$] = this.#begin()
      const withdraw = (type: 'abort' | 'recall'): void => {
        this.withdrawals.add()
        emit([type, null, turn])
      }
      const event = ['handle', value, turn, this.#isSettling] as const
      emit(offer === undefined ? event : [...event, offer.packed])
      if (offer !== undefined) this.#offers.set(turn, offer)
      const held = offer?.held$.pipe(take(1)).subscribe(() => withdraw('recall'))
      const close = (): void => (this.#offers.delete(turn), held?.unsubscribe())
      settled$.subscribe(close)
      const end$ = settled$.pipe(
        mergeMap((it) => {
          if (typeof it === 'string') return it === 'done' ? EMPTY : NEVER
          return throwError(() => this.callee.errors.unpack(it.error))
        }),
        tap({ unsubscribe: () => (close(), withdraw('abort')) }),
      )
      return withThen(end$, settled$)
    }
  }

  /** Sends what `run` hands over, at the pace of the application, but without a round trip for each value. */
  paced<T>(run: (send: (value: T) => unknown) => Observable<unknown>): Observable<Paced<T>> {
    return new Observable((subscriber) => {
      let [values, since, turn] = [0, this.callee.sent, 0]
      const send = (value: T): unknown => {
        if (++values < AHEAD.values && this.callee.sent - since < AHEAD.bytes)
          return subscriber.next([value])
        const begun = this.#begin()
        ;[values, since, turn] = [0, this.callee.sent, begun[0]]
        subscriber.next([value, turn])
        return withThen(begun[1].asObservable())
      }
      subscriber.add(() => this.settle(turn, 'aborted'))
      return run(send).subscribe({
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      })
    })
  }

  #begin(): readonly [turn: number, settled$: AsyncSubject<Settlement>] {
    const settled$ = new AsyncSubject<Settlement>()
    this.#open.set(++this.#last, settled$)
    return [this.#last, settled$]
  }
}
