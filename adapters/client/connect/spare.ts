import { Observable } from 'rxjs'
import { ConnectionFailure } from '../../net/failure.ts'
import { malformed, type Frame } from '../../net/frame.ts'
import type { ConnectedServer, Endpoint } from './endpoint.ts'

/** Before the first request, a server only greets, names the leader and asks for pings. */
const MAX_EARLY_FRAMES = 64

/** A connection with a new token, until it replaces the one that serves the calls meanwhile. */
export class Spare {
  readonly #early: Frame[] = []

  constructor(
    readonly endpoint: Endpoint,
    private readonly server: ConnectedServer,
  ) {
    server.connection.receive = (frame) => {
      if (this.#early.length >= MAX_EARLY_FRAMES) return malformed('too many frames unasked')
      this.#early.push({ ...frame, head: Uint8Array.from(frame.head) })
      return undefined
    }
  }

  get isOpen(): boolean {
    return this.server.connection.isOpen
  }

  /** Emits the connection as if it had just opened. */
  readonly take$ = new Observable<ConnectedServer>((subscriber) => {
    const { connection } = this.server
    subscriber.next(this.server)
    for (const frame of this.#early.splice(0)) {
      const fault = connection.isOpen && connection.receive(frame)
      if (fault) connection.close(new ConnectionFailure('bad-frame', fault.reason))
    }
    subscriber.complete()
  })

  close(): void {
    this.server.connection.close(new ConnectionFailure('peer-disconnected', 'it is not needed'))
  }
}
