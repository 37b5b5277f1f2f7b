import type { Unsubscribable } from 'rxjs'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import { clientMemory, Holding } from '../../../lib/support/clientMemory.ts'
import type { Ruling, Verdict } from './permissions.ts'
import type { ClientRequest } from './requestTable.ts'

/** Requests of one connection that may wait for checks: twice what a client has in flight by default. */
export const MAX_WAITING = 2048

/** Bytes of a request with a running check. A value of over 4 kB counts in `RequestMemory`. */
const memoryOf = ({ bytes }: ClientRequest): number => 2_000 + Math.min(4_096, 64 * bytes.length)

interface Waiting {
  readonly holding: Holding
  readonly request: ClientRequest
  ruling: Ruling
  /** Nobody waits for the response any more. */
  isOver: boolean
  readonly onEnd: (() => void) | undefined
}

/** The requests of one client whose checks have not ended. The checks run side by side, and the order is kept. */
export class WaitingRequests {
  readonly #inOrder = new Fifo<Waiting>()
  #size = 0

  constructor(private readonly onDecided: (request: ClientRequest, verdict: Verdict) => void) {}

  get size(): number {
    return this.#size
  }

  /** Nobody knows before a check whether it will wait, so each client may have one. */
  get isFull(): boolean {
    if (this.#size === 0) return false
    const { used, limit } = clientMemory().calls
    return this.#size >= MAX_WAITING || used >= limit / 2
  }

  /** Whether the request must not be served before one that waits. */
  isBehind({ row }: ClientRequest): boolean {
    return row.keepsOrder && this.#inOrder.length > 0
  }

  /** A cancelled request counts until its check ends, so that a client cannot start checks without limit. */
  add(request: ClientRequest, ruling: Ruling, onEnd?: () => void): Unsubscribable {
    const holding = new Holding('calls')
    holding.resize(memoryOf(request), 'forced')
    const waiting: Waiting = { holding, request, ruling, isOver: false, onEnd }
    const { keepsOrder } = request.row
    this.#size++
    if (keepsOrder) this.#inOrder.push(waiting)
    if (ruling instanceof Promise) {
      void ruling.then((verdict) => {
        waiting.ruling = verdict
        if (!keepsOrder) this.#serve(waiting)
        else if (this.#inOrder.first === waiting) this.#serveInOrder()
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
    while (inOrder.first !== undefined && !(inOrder.first.ruling instanceof Promise))
      this.#serve(inOrder.shift()!)
  }

  #serve({ holding, request, ruling, isOver, onEnd }: Waiting): void {
    this.#size--
    holding.release()
    onEnd?.()
    if (!isOver) this.onDecided(request, ruling as Verdict)
  }
}
