import type { Observable } from 'rxjs'
import { codeOf } from '../../../lib/protocol/errors/raftError.ts'
import type { RequestHeader } from '../../../lib/protocol/requests/sessions.ts'
import type { Millis } from '../../../lib/protocol/types.ts'
import { noteAttempt, type Attempt } from '../../../lib/support/attempt.ts'
import { RELAYED, type Relaying } from '../../../lib/support/relayed.ts'
import type { CommandResult } from '../../machines/common/sessions.ts'
import type { RaftNode, SubmitObserver, SubmitOptions } from '../../../lib/types/node.ts'
import { Delayed, type Admission } from '../admission/admission.ts'
import { validateRequestId } from './createPropose.ts'
import { notifyCommit, notifyResult } from './notifyObservers.ts'
import type { Ordering } from './ordering.ts'
import type { Proposals } from './proposals.ts'

interface SubmitContext<C, R> {
  readonly proposals: Pick<Proposals<C, R>, 'submit' | 'request'>
  readonly ordered: Pick<Ordering<C, R>, 'submit'>
  readonly forwarded: Pick<Ordering<C, R>, 'submit'>
  readonly relayed: Pick<Ordering<C, R>, 'submit'>
  readonly drain$: Observable<void>
}

/** Creates `node.submit`. If this server has applied the request already, the observer gets the result at once. */
export function createSubmit<C, R>(
  dispatcher: SubmitContext<C, R>,
  admission: Admission<C>,
  find: (request: RequestHeader) => CommandResult | undefined,
  schemaTimeout: Millis,
): RaftNode<C, R>['submit'] {
  type Order = SubmitContext<C, R>['ordered'] | undefined
  type Id = RequestHeader | undefined
  /** Returns the attempt of an ordered command, unless that is refused. */
  function send(
    command: C,
    to: SubmitObserver<R>,
    order: Order,
    id: Id,
    bytes?: Uint8Array,
  ): Attempt | undefined {
    if (order !== undefined) return order.submit(command, to, bytes, id)
    if (id === undefined) dispatcher.proposals.submit(command, to, bytes)
    else dispatcher.proposals.request(command, id, to, bytes)
    return undefined
  }
  function sendLater(command$: Observable<C>, to: SubmitObserver<R>, order: Order, id: Id): void {
    let isCancelled = false
    noteAttempt(to, { withdraw: () => ((isCancelled = true), 'none') })
    const next = (command: C): void => {
      if (isCancelled) return
      if (order === undefined) {
        noteAttempt(to, undefined)
        return void send(command, to, order, id)
      }
      if (to.closed === true) return
      // Later commands may have been refused by now, so a refusal of this one would break the order.
      const wait = (): void => admission.waiting.holdFirst(dispatcher.drain$, () => next(command))
      const attempt = send(command, exceptOverloaded(to, wait), order, id)
      if (attempt !== undefined) noteAttempt(to, attempt)
    }
    command$.subscribe({ next, error: (error: unknown) => to.failed(error as Error) })
  }
  function orderOf(options: (SubmitOptions & Relaying) | undefined): Order {
    if (options?.ordered !== true) return undefined
    if (options[RELAYED] === true) return dispatcher.relayed
    return options.forward === true ? dispatcher.forwarded : dispatcher.ordered
  }
  return (command, observer, options) => {
    const { request, encoded } = options ?? {}
    const id = request && validateRequestId(request)
    const known = id && find(id)
    if (known !== undefined) {
      notifyCommit(observer, known.index, known.term)
      return notifyResult(observer, known, known.index)
    }
    const order = orderOf(options)
    const awaitsLeader = order !== undefined
    const admitted = admission.admit(
      command,
      awaitsLeader,
      observer,
      schemaTimeout,
      encoded?.length,
    )
    if (admitted instanceof Delayed) return sendLater(admitted.command$, observer, order, id)
    // The bytes are those from before the schema.
    const attempt = send(admitted, observer, order, id, admitted === command ? encoded : undefined)
    if (attempt !== undefined) noteAttempt(observer, attempt)
  }
}

const exceptOverloaded = <R>(
  observer: SubmitObserver<R>,
  onOverloaded: () => void,
): SubmitObserver<R> => ({
  get closed() {
    return observer.closed === true
  },
  applied: (result, index, term) => observer.applied(result, index, term),
  failed: (error) => (codeOf(error) === 'overloaded' ? onOverloaded() : observer.failed(error)),
})
