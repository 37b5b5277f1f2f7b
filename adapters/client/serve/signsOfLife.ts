import type { SchedulerLike } from 'rxjs'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { frame } from '../../net/frame.ts'
import { IDLE_PING_MS, PONG } from '../protocol/pings.ts'

/** Milliseconds between two pongs during an upload. */
const RECEIVING_MS = 200

/** Longer than the pause between a client's pings, and two of them are shorter than a proxy's 60 s. */
const MAX_CHECK_MS = IDLE_PING_MS + 2_000

/** Milliseconds between two calls of `check`. */
export const checkInterval = (idleTimeout: number): number =>
  Math.min(idleTimeout / 3, MAX_CHECK_MS)

/** Keeps the connection of a client open for as long as bytes flow on it, in either direction. */
export class SignsOfLife {
  #received = -1
  /** What the operating system had taken at the last check, if more was waiting. */
  #sent = Infinity
  #missed = 0
  #toldAt: number

  constructor(
    private readonly connection: Connection,
    private readonly config: { readonly idleTimeout: number; readonly scheduler: SchedulerLike },
  ) {
    this.#toldAt = config.scheduler.now()
    connection.afterChunk = (hasFrame) => (hasFrame ? undefined : this.#onPart())
  }

  check(): void {
    const { connection } = this
    const { idleTimeout } = this.config
    const isAlive = connection.received !== this.#received || connection.sent > this.#sent
    this.#received = connection.received
    this.#sent = connection.socket.writableLength > 0 ? connection.sent : Infinity
    this.#missed = isAlive ? 0 : this.#missed + 1
    if (this.#missed * checkInterval(idleTimeout) >= idleTimeout)
      connection.close(
        new ConnectionFailure('peer-disconnected', 'it has been silent for too long'),
      )
    // A hidden tab runs its timers once a minute, but still answers.
    else if (!isAlive) this.#pong(PONG.wantsPing)
  }

  #onPart(): void {
    const now = this.config.scheduler.now()
    if (now - this.#toldAt < RECEIVING_MS) return
    this.#toldAt = now
    this.#pong(PONG.receiving)
  }

  /** Unsent bytes are a sign of life already, and pongs must not pile up behind them. */
  #pong(kind: number): void {
    if (this.connection.socket.writableLength === 0)
      this.connection.write(frame('pong', Uint8Array.of(kind)))
  }
}
