import type { Connection } from './connection.ts'
import { ConnectionFailure } from './failure.ts'
import { frame } from './frame.ts'
import { encodeNumber } from './hello.ts'

/**
 * Checks in a row without a sign of life after which a connection counts as dead. There are four in each idle
 * timeout.
 */
export const MAX_MISSED_PINGS = 4

/** Detects that the other end of a connection is gone. */
export class KeepAlive {
  #received = 0
  #missed = 0

  constructor(private readonly connection: Connection) {}

  /**
   * Whether the other end gave no sign of life since the last check. Closes the connection after too many
   * such checks. `isReading` is a sign of life besides received bytes.
   */
  isSilent(isReading = false): boolean {
    const { received } = this.connection
    const isAlive = isReading || received !== this.#received
    this.#received = received
    this.#missed = isAlive ? 0 : this.#missed + 1
    if (this.#missed > MAX_MISSED_PINGS) {
      this.connection.close(
        new ConnectionFailure('peer-disconnected', 'it has been silent for too long'),
      )
    }
    return !isAlive
  }

  /** Checks in a row without a sign of life. */
  get missed(): number {
    return this.#missed
  }

  ping(number = 0): void {
    this.connection.write(frame('ping', encodeNumber(number)))
  }
}
