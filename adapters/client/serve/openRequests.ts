import type { Subscription, Unsubscribable } from 'rxjs'
import { SequenceMap } from '../../../lib/protocol/support/sequenceMap.ts'
import type { RequestMemory } from './requestMemory.ts'
import type { Responses } from './responses.ts'

/** The requests of one client that have not ended. Each counts towards the client's limits until it is released. */
export class OpenRequests {
  count = 0
  /** All open requests but the commands and sessions that the node has. */
  readonly cancellable = new SequenceMap<Unsubscribable>()

  constructor(
    private readonly memory: RequestMemory,
    private readonly responses: Responses,
    private readonly entrance: { onRequestFailure(error: unknown): void },
  ) {}

  /** Remembers a request, unless it was answered at once. */
  track(id: number, subscription: Subscription): void {
    if (!subscription.closed) this.cancellable.set(id, subscription)
  }

  cancel(id: number): undefined {
    const request = this.cancellable.get(id)
    if (request === undefined) return
    this.finish(id)
    request.unsubscribe()
  }

  release(id: number): void {
    this.count--
    this.memory.release(id)
  }

  finish(id: number): void {
    this.cancellable.remove(id)
    this.memory.close(id)
    this.release(id)
  }

  fail(id: number, error: unknown): undefined {
    this.finish(id)
    this.entrance.onRequestFailure(error)
    this.responses.failed(id, error)
  }
}
