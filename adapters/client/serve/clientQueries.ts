import { finalize } from 'rxjs'
import { innerOf } from '../../../lib/boundary/operatorRows.ts'
import { noMemory } from '../../../lib/support/clientMemory.ts'
import { encodeAnswer } from './encodeAnswer.ts'
import type { Listener } from './listener.ts'
import { HeldAnswer } from './heldAnswer.ts'
import type { Passed } from './permissions.ts'
import type { Recipient } from './responseBudget.ts'
import type { Responses } from './responses.ts'
import type { OpenRequests } from './openRequests.ts'

/** Answers the allowed queries of one client. An answer waits until there is memory for its response. */
export class ClientQueries<C, R, Q, A> {
  constructor(
    private readonly listener: Listener<C, R, Q, A>,
    private readonly recipient: Recipient,
    private readonly requests: OpenRequests,
    private readonly responses: Responses,
  ) {}

  query({ request: { id, consistency }, value }: Passed): undefined {
    const { node, budget } = this.listener
    const error = (cause: unknown): void => this.requests.fail(id, cause)
    const next = (answer: A): void => {
      if (budget.hasRoom(this.recipient)) return this.#answer(id, answer)
      const held = new HeldAnswer(answer)
      if (!held.keep('calls')) return error(noMemory())
      const room$ = budget.waitForRoom(this.recipient).pipe(finalize(() => held.release()))
      this.requests.cancellable.remove(id)
      this.requests.track(
        id,
        room$.subscribe({ next: () => this.#answer(id, held.answer as A), error }),
      )
    }
    // The errors of a client must not hold up those of the application.
    const answer$ = innerOf(node, 'query')(value as Q, { consistency })
    this.requests.track(id, answer$.subscribe({ next, error }))
  }

  #answer(id: number, answer: A): void {
    try {
      this.responses.answer(id, encodeAnswer(this.responses.codec, answer))
    } catch (error) {
      return this.requests.fail(id, error)
    }
    this.requests.finish(id)
  }
}
