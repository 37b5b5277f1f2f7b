import { interval, Subscription, timer, type SchedulerLike } from 'rxjs'
import { messageOf } from '../../../lib/protocol/errors.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import type { SocketLike } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { socketsBelow, type Addressed } from './evidence.ts'

/** The subprotocol in the handshake of a WebSocket. Another version of the protocol has another name. */
export const SUBPROTOCOL = 'rxraft.1'

/**
 * Bytes of the longest WebSocket message. Longer frames take several messages, so that nobody has to reserve
 * memory for a large message of an unknown client.
 */
export const MESSAGE_BYTES = 65_536

/** Bytes of the longest message that is sent. The other end sees only whole ones: at 128 kbit/s, one a second. */
const SENT_BYTES = 16 * 1024

/** The part of a WebSocket that is used. Browsers, Node.js 22 and the package `ws` have it. */
export interface WebSocketLike {
  binaryType: string
  readonly bufferedAmount: number
  readonly protocol: string
  readonly readyState?: number
  send(bytes: Uint8Array): void
  close(code?: number, reason?: string): void
  addEventListener(
    type: 'open' | 'message' | 'error' | 'close',
    listener: (event: object) => void,
  ): void
  /** Only the package `ws` has this and the next two. */
  terminate?(): void
  pause?(): void
  resume?(): void
}

/** The socket below a server's WebSocket. */
export interface UnderlyingSocket {
  readonly writableLength: number
  on(event: 'drain', listener: () => void): unknown
}

/**
 * Browsers do not say when a WebSocket has drained. It counts as drained below this number of unsent bytes.
 */
const DRAINED_BYTES = 64 * 1024

/** Milliseconds between two looks at the unsent bytes. */
const POLL_INTERVAL_MS = 10

const OPEN = 1

type Listener = (what: never) => void

/** A WebSocket as a socket: the payloads of its binary messages, one after another, are the stream. */
export class WebSocketStream implements SocketLike {
  readonly #listeners: Record<string, readonly Listener[]> = {}
  readonly #timers = new Subscription()
  #isPolling = false

  constructor(
    private readonly socket: WebSocketLike,
    private readonly scheduler: SchedulerLike,
    private readonly underlying?: UnderlyingSocket,
  ) {
    socket.addEventListener('message', (event) =>
      this.#onMessage((event as { data?: unknown }).data),
    )
    socket.addEventListener('error', (event) => this.#emit('error', failureIn(event)))
    socket.addEventListener('close', () => {
      this.#timers.unsubscribe()
      this.#emit('close', undefined)
    })
    underlying?.on('drain', () => this.#emit('drain', undefined))
  }

  /** For `proofOf`. The package `ws` has no public name for its socket. */
  get sockets(): readonly Addressed[] {
    return socketsBelow.get(this.socket) ?? [(this.socket as { _socket?: Addressed })._socket ?? {}]
  }

  get writableLength(): number {
    return this.underlying?.writableLength ?? this.socket.bufferedAmount
  }

  on(event: string, listener: Listener): void {
    this.#listeners[event] = this.#listeners[event]?.concat(listener) ?? [listener]
  }

  write(bytes: Uint8Array): void {
    // Browsers log an error for each message to a WebSocket that is closing.
    if ((this.socket.readyState ?? OPEN) > OPEN) return
    for (let at = 0; at < bytes.length; at += SENT_BYTES) {
      this.socket.send(bytes.subarray(at, at + SENT_BYTES))
    }
    if (this.underlying === undefined && this.writableLength > DRAINED_BYTES) this.#pollForDrain()
  }

  /** Each write is a message of its own. */
  cork(): void {}

  uncork(): void {}

  pause(): void {
    this.socket.pause?.()
  }

  resume(): void {
    this.socket.resume?.()
  }

  destroy(): void {
    this.#timers.unsubscribe()
    if (this.socket.terminate === undefined) this.socket.close()
    else this.socket.terminate()
  }

  destroySoon(): void {
    this.socket.close(1000)
  }

  setTimeout(ms: number, listener: () => void): void {
    this.#timers.add(timer(ms, this.scheduler).subscribe(listener))
  }

  #onMessage(data: unknown): void {
    if (isInstance(data, ArrayBuffer)) this.#emit('data', new Uint8Array(data))
    else if (isInstance(data, Uint8Array)) this.#emit('data', data)
    else
      this.#emit(
        'error',
        new ConnectionFailure('bad-frame', 'a text message in place of a binary one'),
      )
  }

  #pollForDrain(): void {
    if (this.#isPolling) return
    this.#isPolling = true
    const polls = interval(POLL_INTERVAL_MS, this.scheduler).subscribe(() => {
      if (this.writableLength > DRAINED_BYTES) return
      polls.unsubscribe()
      this.#isPolling = false
      this.#emit('drain', undefined)
    })
    this.#timers.add(polls)
  }

  #emit(event: string, what: unknown): void {
    for (const listener of this.#listeners[event] ?? []) listener(what as never)
  }
}

/** The reason for an error event. Browsers give none; the package `ws` has codes for what is no WebSocket. */
export function failureIn(event: object): ConnectionFailure {
  const { message = '', error } = event as { message?: string; error?: { code?: unknown } }
  const isMalformed = String(error?.code).startsWith('WS_ERR_')
  const code = isMalformed ? 'bad-frame' : 'peer-disconnected'
  return new ConnectionFailure(
    code,
    message || (error ? messageOf(error) : 'the WebSocket has failed'),
    {
      cause: error,
    },
  )
}
