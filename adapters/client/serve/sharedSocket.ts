import type { Socket } from 'node:net'

/** Milliseconds in which another listener must take an upgrade: as long as Node.js waits for the headers of a request. */
export const UNTAKEN_TIMEOUT = 60_000

const ignore = (): void => undefined

/**
 * The socket of an HTTP upgrade. Node.js hands it to all listeners, and from then on neither handles its errors nor
 * closes it. No listener tells the others that it has taken the socket, so only its use shows that.
 */
export class SharedSocket {
  readonly #writtenBefore: number
  /** Whether the response to an earlier request is under way, whose bytes may come at any later time. */
  readonly #isPipelined: boolean

  /** Call it before the other listeners run. */
  constructor(private readonly socket: Socket & { readonly _httpMessage?: unknown }) {
    this.#writtenBefore = socket.bytesWritten
    this.#isPipelined = Boolean(socket._httpMessage)
    // A connection can offer an upgrade with each of its requests.
    socket.off('error', ignore).on('error', ignore)
  }

  get isAnswered(): boolean {
    return this.socket.destroyed || this.socket.bytesWritten > this.#writtenBefore
  }

  /** Closes the socket if no listener has taken it when its client leaves, or when the time is up. */
  closeUnlessTaken(): void {
    if (this.#isTaken) return
    const { socket } = this
    const decide = (): void => {
      clearTimeout(timer)
      socket.off('end', decide).off('close', decide)
      if (!this.#isTaken) socket.destroy()
    }
    // It outlives the subscription, at whose end another listener may still be about to answer.
    const timer = setTimeout(decide, UNTAKEN_TIMEOUT).unref()
    socket.on('end', decide).on('close', decide)
  }

  get #isTaken(): boolean {
    const readers = this.socket.listenerCount('data') + this.socket.listenerCount('readable')
    return readers > 0 || (this.isAnswered && !this.#isPipelined)
  }
}
