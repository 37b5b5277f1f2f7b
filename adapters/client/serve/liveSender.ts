import { defer, Subscription, type Observable } from 'rxjs'
import { Stopped } from '../../../lib/protocol/errors.ts'
import { sharedBytes } from '../../../lib/results/sharedBytes.ts'
import { noMemory } from '../../../lib/support/clientMemory.ts'
import type { CheckedQuery } from './checkedQuery.ts'
import type { Refusal } from './checks.ts'
import { encodeAnswer } from './encodeAnswer.ts'
import { HeldAnswer } from './heldAnswer.ts'
import type { StreamTarget } from './streams.ts'

type AnswersTo = (query: unknown) => Observable<unknown>

/**
 * Sends the answers of a live query, one at a time and each after a check. A browser reads its socket however slow
 * its page is, so the client has to ask for the next one.
 */
export class LiveSender {
  #answers = new Subscription()
  /** The latest answer, until its check begins. */
  #latest: HeldAnswer | undefined
  /** The answer that has passed its check, until there is room for it. */
  #allowed: HeldAnswer | undefined
  #phase: 'first' | 'wanted' | 'sending' | 'sent' = 'first'
  /** No further answer will come, so the latest does not wait for the client to ask. */
  #isComplete = false

  constructor(
    private answersTo: AnswersTo,
    private readonly query: CheckedQuery,
    private readonly target: StreamTarget,
  ) {
    this.#follow()
  }

  /** The client has handled the last answer. */
  onMore(): void {
    if (this.#phase === 'sent') this.#phase = 'wanted'
    this.pump()
  }

  /** Ends with one more answer. Without a first one, nothing shows that this server is up to date. */
  finish(lastAnswerTo: AnswersTo): void {
    if (this.#phase === 'first') return this.#fail(new Stopped('none'))
    this.answersTo = lastAnswerTo
    this.#follow()
  }

  /** Call it when the client may have room again. */
  pump(): void {
    if (this.#answers.closed) return
    if (this.#allowed !== undefined) return this.#send(this.#allowed)
    const [held, phase] = [this.#latest, this.#phase]
    if (phase === 'sending' || phase === 'sent') return
    if (held === undefined) return this.#isComplete ? this.#fail(new Stopped('none')) : undefined
    this.#latest = undefined
    this.#phase = 'sending'
    // The check that has left this query counts for its first answer.
    if (phase === 'first') return this.#allow(held)
    const decision = this.query.check()
    if (decision instanceof Promise) void decision.then((refusal) => this.#onDecided(held, refusal))
    else this.#onDecided(held, decision)
  }

  unsubscribe(): void {
    this.#answers.unsubscribe()
    this.#latest?.release()
    this.#allowed?.release()
  }

  /** Switches to the answers of the present query. Operators would take kilobytes for each live query. */
  #follow(): void {
    if (this.#answers.closed) return
    this.#answers.unsubscribe()
    const own = (this.#answers = new Subscription())
    this.#isComplete = false
    // An answer that comes at once can cause the next switch.
    own.add(
      defer(() => this.answersTo(this.query.value())).subscribe({
        next: (answer) => own.closed || this.#onAnswer(answer),
        error: (error: unknown) => own.closed || this.#fail(error),
        complete: () => own.closed || this.#onComplete(),
      }),
    )
  }

  #onAnswer(answer: unknown): void {
    this.#latest?.release()
    const held = (this.#latest = new HeldAnswer(answer))
    this.pump()
    if (!held.keep('streams')) this.#fail(noMemory())
  }

  #onComplete(): void {
    this.#isComplete = true
    this.onMore()
  }

  #onDecided(held: HeldAnswer, refusal: Refusal): void {
    const isWanted = refusal === undefined && !this.#answers.closed
    if (isWanted && !this.query.hasChanged()) return this.#allow(held)
    held.release()
    if (!isWanted) return this.#fail(refusal)
    // The answers so far belong to a query that the check no longer allows.
    this.#latest?.release()
    this.#latest = undefined
    this.#phase = 'first'
    this.#follow()
  }

  #allow(held: HeldAnswer): void {
    this.#allowed = held
    this.pump()
  }

  #send({ answer }: HeldAnswer): void {
    const { id, responses, isFull } = this.target
    if (isFull()) return
    this.#allowed?.release()
    this.#allowed = undefined
    this.#phase = 'sent'
    try {
      const bytes = sharedBytes(answer, () => encodeAnswer(responses.codec, answer))
      responses.event(id, 0, bytes, true)
    } catch (error) {
      this.#fail(error)
    }
    if (this.#isComplete) this.onMore()
  }

  #fail(error: unknown): void {
    if (this.#answers.closed) return
    this.unsubscribe()
    this.target.fail(error)
  }
}
