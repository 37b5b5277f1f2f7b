import type { Socket } from 'node:net'

/** Unfinished handshakes at a time, in total and from one address. */
const MAX_PENDING_HANDSHAKES = 128
const MAX_PENDING_PER_HOST = 32

/** Limits the connections whose other end is not authenticated yet. */
export class HandshakeLimiter {
  readonly #pending = new Map<string, Socket>()
  readonly #perHost = new Map<string, number>()

  /** Counts a new connection. Returns false if there are too many. */
  tryAcquire(socket: Socket): boolean {
    const { remoteAddress: host } = socket
    if (host === undefined) return false
    const count = this.#perHost.get(host) ?? 0
    if (this.#pending.size >= MAX_PENDING_HANDSHAKES || count >= MAX_PENDING_PER_HOST) return false
    const key = keyOf(socket)
    this.#pending.set(key, socket)
    this.#perHost.set(host, count + 1)
    socket.once('close', () => {
      if (this.#pending.get(key) === socket) this.#remove(key, host)
    })
    return true
  }

  /**
   * Returns a function to call when the handshake is finished. `socket` may be the TLS socket or the one
   * below it.
   */
  releaseFor(socket: Socket): () => void {
    const key = keyOf(socket)
    const host = socket.remoteAddress ?? ''
    return () => this.#remove(key, host)
  }

  /** Closes all connections with unfinished handshakes. */
  clear(): void {
    for (const socket of this.#pending.values()) socket.destroy()
  }

  #remove(key: string, host: string): void {
    if (!this.#pending.delete(key)) return
    const count = this.#perHost.get(host)! - 1
    if (count > 0) this.#perHost.set(host, count)
    else this.#perHost.delete(host)
  }
}

/** The same for a TLS socket and the socket below it. No two open connections of a listener share it. */
export const keyOf = ({ remoteAddress, remotePort }: Socket): string =>
  `${remoteAddress}|${remotePort}`
