import type { AppliedBatch } from '../../../../lib/protocol/events.ts'
import type { Index } from '../../../../lib/protocol/types.ts'
import type { CheckerFactory, Request, Response } from '../observation.ts'
import { isStreamCommand } from './orderedStreams.ts'

/** How often a command was proposed, succeeded, failed and was applied. */
interface Count {
  readonly request: Request
  proposed: number
  succeeded: number
  failed: number
  applied: number
}

/**
 * A command that succeeded is applied exactly once, one that `failed` never, and one with an unknown outcome
 * at most once. Nothing else is applied.
 *
 * Commands with the same content count as one. Unique values make the check strict.
 */
export const exactlyOnce: CheckerFactory = (violate) => {
  const counts = new Counts(violate)
  return {
    name: 'exactly once',
    observe: (seen) => {
      if (seen.type === 'step') for (const batch of seen.step.applied) counts.onApplied(batch)
      if (seen.type === 'invoked') counts.onInvoked(seen.operation, seen.request)
      if (seen.type === 'returned') counts.onReturned(seen.operation, seen.response)
      if (seen.type === 'ended') counts.onEnded()
    },
  }
}

class Counts {
  readonly #counts = new Map<string, Count>()
  readonly #byOperation = new Map<number, Count>()
  #lastApplied: Index = 0

  constructor(private readonly violate: (message: string) => void) {}

  onInvoked(operation: number, request: Request): void {
    if (request.type === 'get') return
    const key = keyOf(request)
    const count = this.#counts.get(key) ?? {
      request,
      proposed: 0,
      succeeded: 0,
      failed: 0,
      applied: 0,
    }
    count.proposed++
    this.#counts.set(key, count)
    this.#byOperation.set(operation, count)
  }

  onReturned(operation: number, { type }: Response): void {
    const count = this.#byOperation.get(operation)
    if (count === undefined) return
    if (type === 'ok') count.succeeded++
    if (type === 'failed') count.failed++
    this.#check(count)
  }

  onApplied({ results }: AppliedBatch): void {
    for (const outcome of results) {
      const { index, command } = outcome as { readonly index: Index; readonly command: Request }
      // Other servers, and later incarnations, apply the same entries again.
      if (index <= this.#lastApplied) continue
      this.#lastApplied = index
      if (isStreamCommand(command)) continue
      const count = this.#counts.get(keyOf(command))
      if (count === undefined) {
        this.violate(`${JSON.stringify(command)} was applied at ${index}, but never proposed`)
        continue
      }
      count.applied++
      this.#check(count)
    }
  }

  onEnded(): void {
    for (const { request, succeeded, applied } of this.#counts.values()) {
      if (applied >= succeeded) continue
      const what = JSON.stringify(request)
      this.violate(`${what} succeeded ${succeeded} times, but was applied ${applied} times`)
    }
  }

  #check({ request, proposed, failed, applied }: Count): void {
    if (applied <= proposed - failed) return
    const what = JSON.stringify(request)
    this.violate(
      `${what} was proposed ${proposed} times, failed ${failed} times and was applied ${applied} times`,
    )
  }
}

/** Commands with the same content have the same key. */
export const keyOf = ({ type, key, ...rest }: Request): string =>
  `${type} ${key} ${'value' in rest ? rest.value : ''}`
