import type { Socket } from 'node:net'

/** Unfinished handshakes at a time. Clients are more than peers, and their links are slower. */
const MAX_PENDING = { peers: 128, clients: 1024 }
const MAX_PENDING_PER_HOST = 32

/** Limits the connections whose other end is not authenticated yet. */
export class HandshakeLimiter {
  readonly #pending = new Map<unknown, { readonly socket: Socket; readonly host: unknown }>()
  readonly #perHost = new Map<unknown, number>()
  readonly #waiting = new Map<Socket, () => void>()
  readonly #maxPending: number

  constructor(who: keyof typeof MAX_PENDING, atMost = Infinity) {
    this.#maxPending = Math.min(MAX_PENDING[who], atMost)
  }

  /** Calls `begin` once fewer than the most handshakes run, in the order of arrival. */
  whenFree(socket: Socket, begin: () => void): void {
    this.#waiting.set(socket, begin)
    socket.on('close', () => this.#waiting.delete(socket))
    this.#beginNext()
  }

  /** Counts a new connection. Returns false if there are too many. One without a `host` counts only in the total. */
  tryAcquire(socket: Socket, host: string | undefined): boolean {
    const count = this.#perHost.get(host) ?? 0
    if (socket.destroyed || this.#pending.size >= this.#maxPending) return false
    if (host !== undefined && count >= MAX_PENDING_PER_HOST) return false
    const key = keyOf(socket)
    this.#pending.set(key, { socket, host })
    this.#perHost.set(host, count + 1)
    socket.once('close', () => {
      if (this.#pending.get(key)?.socket === socket) this.#remove(key)
    })
    return true
  }

  /**
   * Returns a function to call when the handshake is finished. `socket` may be the TLS socket or the one
   * below it.
   */
  releaseFor(socket: Socket): () => void {
    const key = keyOf(socket)
    return () => this.#remove(key)
  }

  /** Closes all connections with unfinished handshakes. */
  clear(): void {
    for (const socket of this.#waiting.keys()) socket.destroy()
    this.#waiting.clear()
    for (const { socket } of this.#pending.values()) socket.destroy()
  }

  #remove(key: unknown): void {
    const host = this.#pending.get(key)?.host
    if (!this.#pending.delete(key)) return
    const count = this.#perHost.get(host)! - 1
    if (count > 0) this.#perHost.set(host, count)
    else this.#perHost.delete(host)
    this.#beginNext()
  }

  #beginNext(): void {
    for (const [socket, begin] of this.#waiting) {
      if (this.#pending.size >= this.#maxPending) return
      this.#waiting.delete(socket)
      if (!socket.destroyed) begin()
    }
  }
}

/**
 * The same for a TLS socket and the socket below it. No two open connections of a listener share it. A Unix socket
 * has no address.
 */
export const keyOf = (socket: Socket): unknown =>
  socket.remoteAddress === undefined ? socket : `${socket.remoteAddress}|${socket.remotePort}`
