import type { AppliedBatch } from '../../../../lib/protocol/events.ts'
import type { Index, Millis } from '../../../../lib/protocol/types.ts'
import { keyOf } from './exactlyOnce.ts'
import type { Bound, CheckerFactory, Observation, Request, Response } from '../observation.ts'
import { Versions } from '../support/versions.ts'

/**
 * A get with a bound may return an old value, but none older than its bound allows.
 *
 * `atLeast`: the value includes all entries up to that index. `within`: it includes every operation, on any
 * key, that was acknowledged before the time `asOf` of the response.
 */
export const boundedStaleness: CheckerFactory = (violate) => {
  const reads = new BoundedStaleness(violate)
  return { name: 'bounded staleness', observe: (seen) => reads.observe(seen) }
}

type BoundedGet = Extract<Request, { type: 'get' }> & Bound

/** From `at` on, clients know that all entries through `index` are applied. */
interface Acknowledged {
  readonly at: Millis
  readonly index: Index
}

interface UnmatchedResponse {
  readonly key: string
  readonly value: string | undefined
  readonly what: string
}

class BoundedStaleness {
  readonly #versions = new Versions()
  /** Index at which each command was applied. */
  readonly #entries = new Map<string, Index>()
  readonly #requests = new Map<number, Request>()
  /** Ordered by time, with rising indexes. */
  readonly #acknowledged: Acknowledged[] = []
  /** Responses that arrived before the checker saw their command applied. */
  readonly #unmatched: UnmatchedResponse[] = []
  #isHealed = false
  #lastApplied: Index = 0

  constructor(private readonly violate: (message: string) => void) {}

  observe(seen: Observation): void {
    if (seen.type === 'step') for (const batch of seen.step.applied) this.#apply(batch)
    if (seen.type === 'healed') this.#isHealed = true
    if (seen.type === 'ended' && this.#isHealed) this.#checkUnmatched()
    if (seen.type === 'invoked') this.#requests.set(seen.operation, seen.request)
    if (seen.type !== 'returned') return
    const request = this.#requests.get(seen.operation)
    this.#requests.delete(seen.operation)
    if (request === undefined || seen.response.type !== 'ok') return
    if (isBounded(request)) this.#check(request, seen.response)
    else this.#acknowledge(seen.at, this.#indexOf(request, seen.response))
  }

  #apply({ results }: AppliedBatch): void {
    for (const outcome of results) {
      const { index, command } = outcome as { readonly index: Index; readonly command: Request }
      // Other servers, and later incarnations, apply the same entries again.
      if (index <= this.#lastApplied) continue
      this.#lastApplied = index
      this.#versions.apply(index, command)
      this.#entries.set(keyOf(command), index)
    }
  }

  /** Index of the entry that this response proves to be applied. */
  #indexOf(request: Request, { value }: Extract<Response, { type: 'ok' }>): Index {
    if (request.type !== 'get') return this.#entries.get(keyOf(request)) ?? 0
    return this.#versions.firstWith(request.key, value) ?? 0
  }

  #acknowledge(at: Millis, index: Index): void {
    if (index > (this.#acknowledged.at(-1)?.index ?? 0)) this.#acknowledged.push({ at, index })
  }

  #checkUnmatched(): void {
    for (const { key, value, what } of this.#unmatched) {
      if (this.#versions.lastWith(key, value) !== undefined) continue
      this.violate(`a get returned ${what}, a value that the key never had`)
    }
  }

  #check(
    { key, atLeast = 0 }: BoundedGet,
    { value, asOf = -Infinity }: Extract<Response, { type: 'ok' }>,
  ): void {
    const known = this.#acknowledged.findLast(({ at }) => at < asOf)?.index ?? 0
    const floor = Math.max(atLeast, known)
    const through = this.#versions.lastWith(key, value)
    const what = `${JSON.stringify(value)} for ${key}`
    if (through === undefined) {
      // A server may answer before the checker sees the entry applied.
      this.#unmatched.push({ key, value, what })
    } else if (through < floor) {
      this.violate(
        `a get that must see entry ${floor} returned ${what}, which entry ${through + 1} replaced`,
      )
    }
  }
}

/** Whether a request is a get that may return an old value. */
export const isBounded = (request: Request): request is BoundedGet =>
  request.type === 'get' && (request.within !== undefined || request.atLeast !== undefined)
