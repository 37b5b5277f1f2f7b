import type { Operation } from '../simulator/checkers/linearizability/operation.ts'
import type { Request, Response } from '../simulator/checkers/observation.ts'
import type { BoundedRead, Write } from './operations.ts'

/** The result of one attempt, with the index of a write that took effect. */
export interface Outcome {
  readonly response: Response
  readonly index?: number
  /** Whether the server repeated its response to an earlier attempt with the same idempotency key. */
  readonly isReplay?: boolean
}

/** All operations of the clients, with their results. */
export class History {
  readonly operations: Operation[] = []
  readonly writes: Write[] = []
  /** Reads that may be stale, with their bounds. */
  readonly bounded: BoundedRead[] = []
  /** Operations that succeeded. */
  acknowledged = 0
  /** Writes that a retry found already done. */
  replayed = 0

  /** Highest index that a client has seen. */
  newest = 0

  recordBoundedRead(read: BoundedRead): void {
    this.bounded.push(read)
    this.acknowledged++
  }

  async record(
    client: number,
    request: Request,
    attempt: () => Promise<Outcome>,
  ): Promise<Response> {
    const invoked = performance.now()
    const { response, index, isReplay } = await attempt()
    const returned = response.type === 'unknown' ? undefined : performance.now()
    if (response.type === 'ok') this.acknowledged++
    if (isReplay === true) this.replayed++
    this.newest = Math.max(this.newest, index ?? 0)
    this.operations.push({ client, request, invoked, returned, response })
    if (request.type !== 'get') {
      const outcome = index ?? (response.type === 'unknown' ? 'unknown' : 'none')
      const { key, value } = request
      this.writes.push({ key, value, outcome, ...(returned !== undefined && { returned }) })
    }
    return response
  }
}
