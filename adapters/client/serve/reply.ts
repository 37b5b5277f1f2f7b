import type { Index, Term } from '../../../lib/protocol/types.ts'
import type { SubmitObserver } from '../../../lib/types/node.ts'

/** Sends the results of commands to a client. */
export interface ResponseSink<R> {
  readonly isClosed: boolean
  applied(id: number, result: R, index: Index, term: Term): void
  failed(id: number, error: unknown): void
}

/**
 * Notified by the node of the result of one command. It is an object, because there is one for each command.
 */
export class ProposalCallback<R> implements SubmitObserver<R> {
  readonly #isCoordination: boolean

  constructor(
    private readonly sink: ResponseSink<R>,
    private readonly id: number,
    command: unknown,
  ) {
    this.#isCoordination = Array.isArray(command) && command[0] === 'coordination'
  }

  get closed(): boolean {
    return this.sink.isClosed
  }

  applied(result: R, index: Index, term: Term): void {
    this.sink.applied(this.id, this.#isCoordination ? withoutTopics(result) : result, index, term)
  }

  failed(error: Error): void {
    this.sink.failed(this.id, error)
  }
}

/** A result of coordination has the events of topics that the client may not watch. Only servers need them. */
function withoutTopics<R>(result: R): R {
  if (typeof result !== 'object' || result === null || !('value' in result)) return result
  const others = Object.entries(result).filter(([key]) => key !== 'changes' && key !== 'troubles')
  return Object.fromEntries(others) as R
}
