import type { Index, Term } from '../../../lib/protocol/types.ts'
import { FLOOR } from '../../../lib/protocol/requests/floors.ts'
import { SessionWindow } from '../../../lib/protocol/requests/sessionWindow.ts'
import type { SessionHeader } from './connectionTypes.ts'

/**
 * Commands without a known result in one session, at most. Beyond that, the oldest that nobody waits for
 * expire.
 */
const MAX_OUTSTANDING = 16_384

/** The session in which servers recognise this client's commands (docs/guide/commands.md#retries-and-timeouts). */
export class ClientSession extends SessionWindow implements SessionHeader {
  /** A server has refused a command for that reason. */
  hasExpired = false
  /** The numbers of commands that nobody waits for, and that may still be on their way to the log. */
  readonly #givenUp = new Set<number>()
  /** The highest floor that was sent. */
  #floor = 0

  constructor(
    readonly index: Index,
    readonly term: Term,
    private readonly isOrdered = true,
  ) {
    super(MAX_OUTSTANDING)
  }

  setGivenUp(sequence: number, isGivenUp: boolean): void {
    if (isGivenUp && this.isOrdered) this.#givenUp.add(sequence)
    else if (this.#givenUp.size > 0) this.#givenUp.delete(sequence)
  }

  /** Returns a header with a floor, if a command that was given up could otherwise be applied after this one. */
  floorFor(sequence: number): SessionHeader | undefined {
    if (this.#givenUp.size === 0 || ![...this.#givenUp].some((it) => it < sequence))
      return undefined
    this.#floor = Math.max(this.#floor, sequence)
    const { index, term, lowest } = this
    return { index, term, lowest: FLOOR + lowest }
  }

  /** Whether a floor may keep this number from being applied. */
  isBelowFloor(sequence: number): boolean {
    return sequence < this.#floor
  }

  /** No command below this number can be applied any more. */
  onFloorApplied(sequence: number): void {
    for (const it of this.#givenUp) if (it < sequence) this.#givenUp.delete(it)
  }
}
