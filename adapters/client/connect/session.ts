import type { Index, Term } from '../../../lib/types.ts'
import { SequenceMap } from '../../../lib/sequenceMap.ts'
import type { SessionHeader } from './serverConnection.ts'

/**
 * Commands without a known result in one session, at most. Beyond that, the oldest that nobody waits for
 * expire.
 */
const MAX_OUTSTANDING = 16_384

/** The command that has a sequence number. */
interface SequenceOwner {
  /** Gives the number up for good. Returns false if somebody still waits for the result. */
  readonly expire: () => boolean
}

/** The session in which servers recognise this client's commands (docs/guide/retries.md). */
export class ClientSession implements SessionHeader {
  #next = 0
  readonly #outstanding = new SequenceMap<SequenceOwner>()

  constructor(
    readonly index: Index,
    readonly term: Term,
  ) {}

  get lowest(): number {
    return this.#outstanding.lowest ?? this.#next
  }

  /** Returns the next sequence number, or -1 if too many are outstanding. */
  allocate(owner: SequenceOwner): number {
    while (this.#next - this.lowest >= MAX_OUTSTANDING) {
      const { lowest } = this
      if (this.#outstanding.get(lowest)?.expire() !== true) return -1
      this.#outstanding.remove(lowest)
    }
    this.#outstanding.set(this.#next, owner)
    return this.#next++
  }

  /** The result is known, or the command never took effect. */
  release(sequence: number): void {
    this.#outstanding.remove(sequence)
  }
}
