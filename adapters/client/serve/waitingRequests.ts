import type { Unsubscribable } from 'rxjs'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import type { Decision, Refusal } from './checks.ts'
import type { ClientRequest } from './requestTable.ts'

/** Requests of one connection that may wait for checks: twice what a client has in flight by default. */
export const MAX_WAITING = 2048

interface Waiting {
  readonly request: ClientRequest
  decision: Decision
  /** Nobody waits for the response any more. */
  isOver: boolean
  readonly onEnd: (() => void) | undefined
}

/** The requests of one client whose checks have not ended. The checks run side by side, and the order is kept. */
export class WaitingRequests {
  readonly #inOrder = new Fifo<Waiting>()
  #size = 0

  constructor(private readonly onDecided: (request: ClientRequest, refusal: Refusal) => void) {}

  get isFull(): boolean {
    return this.#size >= MAX_WAITING
  }

  /** Whether the request must not be served before one that waits. */
  isBehind({ row }: ClientRequest): boolean {
    return row.keepsOrder && this.#inOrder.length > 0
  }

  /** A cancelled request counts until its check ends, so that a client cannot start checks without limit. */
  add(request: ClientRequest, decision: Decision, onEnd?: () => void): Unsubscribable {
    const waiting: Waiting = { request, decision, isOver: false, onEnd }
    const { keepsOrder } = request.row
    this.#size++
    if (keepsOrder) this.#inOrder.push(waiting)
    if (decision instanceof Promise) {
      void decision.then((refusal) => {
        waiting.decision = refusal
        if (keepsOrder) this.#serveInOrder()
        else this.#serve(waiting)
      })
    }
    return { unsubscribe: () => void (waiting.isOver = true) }
  }

  /** Returns the commands that wait, in order. They will not be served. */
  takeCommands(): ClientRequest[] {
    const commands = [...this.#inOrder].filter((it) => !it.isOver && it.request.type === 'propose')
    for (const waiting of commands) waiting.isOver = true
    return commands.map(({ request }) => request)
  }

  #serveInOrder(): void {
    const inOrder = this.#inOrder
    while (inOrder.first !== undefined && !(inOrder.first.decision instanceof Promise))
      this.#serve(inOrder.shift()!)
  }

  #serve({ request, decision, isOver, onEnd }: Waiting): void {
    this.#size--
    onEnd?.()
    if (!isOver) this.onDecided(request, decision as Refusal)
  }
}
