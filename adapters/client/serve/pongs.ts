import type { Connection } from '../../net/connection.ts'
import { frame } from '../../net/frame.ts'

/** No further pong is written while the last one waits behind so many bytes. */
const UNSENT_PONG_BYTES = 256

/** Answers the pings of one client, but not while it does not read: pongs would pile up. */
export class Pongs {
  onPing: ((head: Uint8Array) => void) | undefined
  /** The bytes that were written before the last pong. */
  #pongAt = 0

  constructor(private readonly connection: Connection) {}

  answer(ping: Uint8Array): void {
    this.onPing?.(ping)
    const { socket, sent } = this.connection
    if (this.#pongAt - sent > UNSENT_PONG_BYTES) return
    this.#pongAt = sent + socket.writableLength
    this.connection.write(frame('pong', ping.slice()))
  }
}
