import type { SchedulerLike } from 'rxjs'
import type { SocketLike } from '../../net/connection.ts'
import { decodeNumber, decodeText } from '../../net/hello.ts'
import { endsOf, GOODBYE, type Addressed } from '../protocol/evidence.ts'

/** A client that has missed this many pongs may leave because of the server or the network. */
const DOUBTING = 2
/** By default a client waits longer than this many ms before it leaves a silent server. */
const RECENT = 1500
const MAX_TEXT_BYTES = 8192

export type HangUp = { readonly isCertain: boolean } | undefined

/** Tells the end of a client from the end of its connection only. */
export class HangUpDetector {
  #pingedAt: number
  #isDoubting = false
  #isDirect = false
  #hasSaidGoodbye = false
  readonly #ends: string | undefined

  /** `socket` is the one of the operating system, below a WebSocket. */
  constructor(
    private readonly socket: Partial<SocketLike> &
      Addressed & {
        readonly readableEnded?: boolean
        readonly errored?: unknown
      },
    private readonly scheduler: SchedulerLike,
  ) {
    this.#pingedAt = scheduler.now()
    this.#ends = endsOf(socket, 'server')
  }

  onPing(head: Uint8Array): void {
    this.#pingedAt = this.scheduler.now()
    const missed = decodeNumber(head)
    if (missed >= 0) return void (this.#isDoubting = missed >= DOUBTING)
    const text = head.length <= MAX_TEXT_BYTES ? decodeText(head) : undefined
    this.#hasSaidGoodbye ||= text === GOODBYE
    this.#isDirect ||= text?.split('\n').some((ends) => ends === this.#ends) === true
  }

  /** Ask when the connection has ended. A reset can swallow pings, so it counts only soon after one. */
  get hangUp(): HangUp {
    if (this.#hasSaidGoodbye) return { isCertain: true }
    const { readableEnded = false, errored } = this.socket
    const isRecent = this.scheduler.now() - this.#pingedAt < RECENT
    const hasHungUp = !this.#isDoubting && (readableEnded || (Boolean(errored) && isRecent))
    return hasHungUp ? { isCertain: this.#isDirect } : undefined
  }
}
