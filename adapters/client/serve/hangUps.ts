import type { SchedulerLike } from 'rxjs'
import type { SocketLike } from '../../net/connection.ts'

/** A client that has missed this many pongs may leave because of the server or the network. */
const DOUBTING = 2
/** By default a client waits longer than this many ms before it leaves a silent server. */
const RECENT = 1500

/** Tells the end of a client from the end of its connection only. */
export class HangUpDetector {
  #pingedAt: number
  #isDoubting = false

  /** `socket` is the one of the operating system, below a WebSocket. */
  constructor(
    private readonly socket: Partial<SocketLike> & {
      readonly readableEnded?: boolean
      readonly errored?: unknown
    },
    private readonly scheduler: SchedulerLike,
  ) {
    this.#pingedAt = scheduler.now()
  }

  onPing(missed: number): void {
    this.#pingedAt = this.scheduler.now()
    this.#isDoubting = missed >= DOUBTING
  }

  /** Ask when the connection has ended. A reset can swallow pings, so it counts only soon after one. */
  get hasHungUp(): boolean {
    const { readableEnded = false, errored } = this.socket
    const isRecent = this.scheduler.now() - this.#pingedAt < RECENT
    return !this.#isDoubting && (readableEnded || (Boolean(errored) && isRecent))
  }
}
