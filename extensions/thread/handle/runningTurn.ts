import { Observable, type Subscriber } from 'rxjs'
import { monotonicScheduler as scheduler } from '../../../lib/support/monotonic.ts'
import { RunningHandler } from '../../../node/stop/runningHandler.ts'
import { settled, type Output, type Sequence } from '../../../node/streams/sequence.ts'
import { MAX_BUSY_MS } from '../../../node/streams/source.ts'
import type { Settlement, Turn } from '../link/shapes.ts'
import { countOf, unpack } from '../link/values/packed.ts'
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

export type GivenTurn<T> = Extract<Turn<T>, { readonly 0: 'handle' }>

/** The stream that a turn belongs to. */
interface Owner<T> {
  readonly subscriber: Subscriber<T>
  readonly settle: (settlement: Settlement) => void
}

/** Calls the handler for the value of one turn, and then for the others of its batch. */
export class RunningTurn<T> {
  /** The node wants no further value of the batch to begin. */
  isRecalled = false
  #settlement: Settlement = 'aborted'
  /** Set while a handler runs, whose end then ends the turn. */
  #handler: RunningHandler | undefined

  constructor(
    private readonly life: Life,
    private readonly handling: Handling<T>,
    private readonly given: GivenTurn<T>,
    private readonly owner: Owner<T>,
  ) {}

  /** Emits each value of a batch but the last before the next handler, as a node does. The node emits the last. */
  *run(output: Output<never>): Sequence {
    const { caller, withdrawals } = this.life
    const [, first, turn] = this.given
    for (let at = 0, since = scheduler.now(); ; at++) {
      if (this.handling.needsLeadership && !withdrawals.areKnown) yield withdrawals.known$
      if (output.closed) return
      const settlement = yield* this.#call(at === 0 ? first : this.#valueAt(at))
      const handler = this.#handler!
      if (settlement !== 'done' || output.closed || !this.#mayBegin(at + 1)) {
        this.#settlement = settlement
        return handler.end()
      }
      this.#handler = undefined
      handler.end()
      caller.tell('turns.advance', turn)
      this.owner.subscriber.next(this.#valueAt(at))
      if (scheduler.now() - since < MAX_BUSY_MS) continue
      yield new Observable((pause) => caller.wire.inNextTurn(() => pause.complete()))
      since = scheduler.now()
    }
  }

  /** A promise runs on, and the turn ends with it. */
  abandon(): void {
    if (this.#handler === undefined) this.owner.settle('aborted')
    else this.#handler.abandon()
  }

  *#call(value: T): Sequence<Settlement> {
    const { life, owner } = this
    const { title, handle, isFatal = false } = this.handling
    const handler = new RunningHandler(title, () => {
      if (this.#handler === handler) owner.settle(this.#settlement)
    })
    this.#handler = handler
    try {
      yield* settled(() => handler.call(() => handle(value)))
      return 'done'
    } catch (error) {
      if (!isFatal) return { error: life.caller.errors.pack(error) }
      owner.subscriber.error(error)
      return 'aborted'
    }
  }

  #mayBegin(at: number): boolean {
    const {
      life,
      given: [, , , , batch],
    } = this
    if (batch === undefined || at >= countOf(batch)) return false
    return !this.isRecalled && life.withdrawals.areKnown && !life.isStopping()
  }

  #valueAt(at: number): T {
    const [, , , , batch] = this.given
    return unpack(batch!, at, this.life.caller.errors) as T
  }
}
