import { defer, Subscription, type Observable } from 'rxjs'
import { isRaftError, Stopped } from '../../../lib/protocol/errors.ts'
import { isObject } from '../../../lib/results/search.ts'
import { sharedBytes } from '../../../lib/results/sharedBytes.ts'
import { noMemory } from '../../../lib/support/clientMemory.ts'
import type { CheckedStream, Recheck } from './checkedStream.ts'
import { encodeAnswer } from './encodeAnswer.ts'
import { HeldAnswer } from './heldAnswer.ts'
import type { StreamTarget } from './streams.ts'

type AnswersTo = (query: CheckedStream) => Observable<unknown>

/** The error of a handler may quote the data of a user, so it needs a check as an answer does. */
class Thrown {
  constructor(readonly error: unknown) {}
}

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
    private readonly query: CheckedStream,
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
    // The permission check has just passed this query, so its first answer needs no second check.
    if (phase === 'first') return this.#allow(held)
    const recheck = this.query.check()
    if (recheck instanceof Promise) void recheck.then((it) => this.#onChecked(held, it))
    else this.#onChecked(held, recheck)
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
      defer(() => this.answersTo(this.query)).subscribe({
        next: (answer) => own.closed || this.#onAnswer(answer),
        error: (error: unknown) => own.closed || this.#onError(error),
        complete: () => own.closed || this.#onComplete(),
      }),
    )
  }

  /** A machine may change an object in place while it waits, or fill it for another query. So it waits as bytes. */
  #onAnswer(answer: unknown): void {
    let kept = answer
    try {
      if (isObject(answer)) kept = sharedBytes(answer, () => this.#encode(answer))
    } catch (error) {
      return this.#onError(error)
    }
    this.#hold(kept)
  }

  /** Small bytes are a view on a larger buffer, which they must not keep alive. */
  #encode(answer: unknown): Uint8Array {
    const bytes = encodeAnswer(this.target.responses.codec, answer)
    return bytes.length < bytes.buffer.byteLength ? new Uint8Array(bytes) : bytes
  }

  #onError(error: unknown): void {
    if (isRaftError(error) && error.retryable) return this.#fail(error)
    if (this.#phase === 'sent') this.#phase = 'wanted'
    this.#hold(new Thrown(error))
  }

  #hold(answer: unknown): void {
    this.#latest?.release()
    const held = (this.#latest = new HeldAnswer(answer))
    this.pump()
    if (!held.keep('streams')) this.#fail(noMemory())
  }

  #onComplete(): void {
    this.#isComplete = true
    this.onMore()
  }

  #onChecked(held: HeldAnswer, recheck: Recheck): void {
    if (recheck === 'same' && !this.#answers.closed) return this.#allow(held)
    held.release()
    if (typeof recheck !== 'string') return this.#fail(recheck)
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
    if (answer instanceof Thrown) return this.#fail(answer.error)
    if (isFull()) return
    this.#allowed?.release()
    this.#allowed = undefined
    this.#phase = 'sent'
    try {
      const bytes = isObject(answer)
        ? (answer as Uint8Array)
        : encodeAnswer(responses.codec, answer)
      responses.event(id, 0, bytes, true)
    } catch (error) {
      this.#fail(error)
    }
    if (this.#isComplete || this.#latest?.answer instanceof Thrown) this.onMore()
  }

  #fail(error: unknown): void {
    if (this.#answers.closed) return
    this.unsubscribe()
    this.target.fail(error)
  }
}
