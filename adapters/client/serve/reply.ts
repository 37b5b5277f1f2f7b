import { isRaftError, type Outcome } from '../../../lib/protocol/errors.ts'
import { ATTEMPT, type Attempt } from '../../../lib/support/attempt.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import type { SubmitObserver } from '../../../lib/types/node.ts'

/** Sends the results of commands to a client. */
export interface ResponseSink<R> {
  readonly isClosed: boolean
  readonly open: OpenCommands<R>
  applied(id: number, result: R, index: Index, term: Term): void
  /** `next` is the open command behind it. */
  failed(id: number, error: unknown, next: ProposalCallback<R> | undefined): void
}

/** The commands of one client that the node has, in order. A linked list, because it allocates nothing. */
export class OpenCommands<R> {
  first: ProposalCallback<R> | undefined
  #last: ProposalCallback<R> | undefined

  add(command: ProposalCallback<R>): void {
    command.earlier = this.#last
    if (this.#last === undefined) this.first = command
    else this.#last.later = command
    this.#last = command
  }

  remove(command: ProposalCallback<R>): void {
    const { earlier, later } = command
    if (earlier === undefined) this.first = later
    else earlier.later = later
    if (later === undefined) this.#last = earlier
    else later.earlier = earlier
    command.earlier = command.later = undefined
  }

  from(first: ProposalCallback<R> | undefined): ProposalCallback<R>[] {
    const commands = []
    for (let it = first; it !== undefined; it = it.later) commands.push(it)
    return commands
  }
}

/**
 * Notified by the node of the result of one command. It is an object, because there is one for each command.
 */
export class ProposalCallback<R> implements SubmitObserver<R> {
  [ATTEMPT]: Attempt | undefined = undefined
  earlier: ProposalCallback<R> | undefined
  later: ProposalCallback<R> | undefined
  readonly #isCoordination: boolean
  #hasEnded = false

  constructor(
    private readonly sink: ResponseSink<R>,
    private readonly id: number,
    command: unknown,
  ) {
    this.#isCoordination = Array.isArray(command) && command[0] === 'coordination'
    sink.open.add(this)
  }

  get closed(): boolean {
    return this.#hasEnded || this.sink.isClosed
  }

  applied(result: R, index: Index, term: Term): void {
    if (!this.#tryEnd()) return
    this.sink.applied(this.id, this.#isCoordination ? withoutTopics(result) : result, index, term)
  }

  failed(error: unknown): void {
    const { later } = this
    if (this.#tryEnd()) this.sink.failed(this.id, withDoubt(error, this[ATTEMPT]), later)
  }

  abandon(errorFor: (outcome: Outcome) => Error): void {
    this.failed(errorFor(this[ATTEMPT]?.withdraw() ?? 'unknown'))
  }

  #tryEnd(): boolean {
    if (this.#hasEnded) return false
    this.sink.open.remove(this)
    return (this.#hasEnded = true)
  }
}

/**
 * Every release of the client takes an expired session for the answer to its own attempt, and sends the command in a
 * new one. If this server's earlier attempt may have taken effect, the client must get the error of that attempt.
 */
const withDoubt = (error: unknown, attempt: Attempt | undefined): unknown =>
  isRaftError(error) && error.code === 'session-expired'
    ? (attempt?.unknownOutcome ?? error)
    : error

/** A result of coordination has the events of topics that the client may not watch. Only servers need them. */
function withoutTopics<R>(result: R): R {
  if (typeof result !== 'object' || result === null || !('value' in result)) return result
  if (!('changes' in result || 'troubles' in result)) return result
  const others = Object.entries(result).filter(([key]) => key !== 'changes' && key !== 'troubles')
  return Object.fromEntries(others) as R
}
