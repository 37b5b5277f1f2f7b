import type { Subscription } from 'rxjs'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { frame } from '../../net/frame.ts'
import { encodeNumber } from '../../net/hello.ts'
import { MAX_MISSED_PINGS } from '../../net/keepAlive.ts'
import { IDLE_PING_MS, PONG } from '../protocol/pings.ts'
import type { ClientConfig } from './clientConfig.ts'

/** While nothing waits for the server, it may be silent this many times as long. */
const IDLE_FACTOR = 4

export interface HeartbeatOwner {
  /** Whether the loss of the connection must be noticed soon. */
  isUrgent(): boolean
  ticked(): void
  /** The link has spent these milliseconds carrying bytes. */
  delayed(ms: number): void
}

/**
 * Closes a connection on which no bytes arrive. It counts ticks instead of time, so a process that was paused does not
 * blame the server.
 */
export class Heartbeat {
  /** `watching`: it waits for any bytes. `pinged`: it has asked for some. `probing`: and it needs them soon. */
  #phase: 'resting' | 'watching' | 'pinged' | 'probing' | 'stopped' = 'resting'
  #timer: Subscription | undefined
  #received = 0
  #missed = 0
  #awaitsPong = false

  constructor(
    private readonly connection: Connection,
    private readonly config: Pick<ClientConfig, 'idleTimeout' | 'pingInterval' | 'scheduler'>,
    private readonly owner: HeartbeatOwner,
  ) {
    this.wake()
  }

  /** Call it when a request is sent. */
  wake(): void {
    if (this.#phase !== 'resting') return
    this.#phase = 'watching'
    this.#received = this.connection.received
    this.#after(this.config.pingInterval, () => this.#tick())
  }

  /** Finds out soon whether the connection still works. */
  probe(): void {
    this.wake()
    this.#phase = 'probing'
    this.#ping()
  }

  onPong(head: Uint8Array): void {
    if (head.length !== 1) this.#awaitsPong = false
    else if (head[0] === PONG.wantsPing) this.#ping()
  }

  /** Closes the connection, after telling the server that this client lives on. */
  leave(reason: string): void {
    this.#ping(MAX_MISSED_PINGS)
    this.connection.close(new ConnectionFailure('peer-disconnected', reason))
  }

  stop(): void {
    this.#phase = 'stopped'
    this.#timer?.unsubscribe()
  }

  #tick(): void {
    const { idleTimeout, pingInterval } = this.config
    const hasHeard = this.connection.received !== this.#received
    // Bytes without the pong mean that it waits behind them.
    if (hasHeard && this.#awaitsPong) this.owner.delayed((this.#missed + 1) * pingInterval)
    this.#received = this.connection.received
    this.#missed = hasHeard ? 0 : this.#missed + 1
    this.owner.ticked()
    const isUrgent = this.owner.isUrgent() || (this.#phase === 'probing' && !hasHeard)
    if (hasHeard && !isUrgent) return this.#rest()
    if (this.#missed * pingInterval > idleTimeout * (isUrgent ? 1 : IDLE_FACTOR))
      return this.leave('it has been silent for too long')
    this.#after(pingInterval, () => this.#tick())
    if (isUrgent || this.#phase === 'watching') this.#ping()
  }

  #rest(): void {
    this.#phase = 'resting'
    this.#after(IDLE_PING_MS - this.config.pingInterval, () => {
      this.wake()
      this.#ping()
    })
  }

  /** Sends the count of unanswered pings. A client with several may close the connection itself, which the server must not take for a crash. */
  #ping(missed = this.#missed): void {
    if (this.#phase === 'watching') this.#phase = 'pinged'
    this.#awaitsPong = true
    this.connection.write(frame('ping', encodeNumber(missed)))
  }

  #after(ms: number, work: () => void): void {
    this.#timer?.unsubscribe()
    this.#timer = this.config.scheduler.schedule(work, ms)
  }
}
