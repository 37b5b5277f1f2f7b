import { Observable } from 'rxjs'
import { messageOf } from '../../lib/protocol/errors.ts'
import type { Arena } from '../../lib/protocol/support/arena.ts'
import { ConnectionFailure } from './failure.ts'
import { FrameReader, frame, type Frame, malformed, type Malformed } from './frame.ts'

/** Bytes of the longest frame before the other end is authenticated. */
const UNAUTHENTICATED_FRAME_LIMIT = 64 * 1024

/** Milliseconds for the other end to read why it is refused. */
const CLOSE_TIMEOUT_MS = 1_000

/** The part of a socket that is used. Sockets of `node:net` have it. */
export interface SocketLike {
  /** Bytes that the operating system has not taken yet. */
  readonly writableLength: number
  on(event: 'data', listener: (chunk: Uint8Array) => void): unknown
  on(event: 'error', listener: (cause: Error) => void): unknown
  on(event: 'end' | 'close' | 'drain', listener: () => void): unknown
  write(bytes: Uint8Array): unknown
  /** Collects writes until `uncork`. */
  cork(): void
  uncork(): void
  pause(): unknown
  resume(): unknown
  destroy(): unknown
  /** Closes the socket when everything is written. */
  destroySoon(): void
  /** Calls the listener after so many ms without traffic. */
  setTimeout(ms: number, listener: () => void): unknown
}

/** Handles a frame, and returns what is wrong with it. */
export type Receiver = (frame: Frame) => Malformed | void

const unexpected: Receiver = ({ type }) => malformed(`unexpected frame of type ${type}`)

/** A socket that carries frames. It ends once, for one reason, and delivers nothing after that. */
export class Connection {
  /** Handles incoming frames. A new receiver gets the next frame. */
  receive: Receiver = unexpected
  /** Called after each chunk, with whether it has completed a frame. */
  afterChunk: ((hasFrame: boolean) => void) | undefined
  /** Bytes that have arrived. */
  received = 0
  #written = 0

  readonly #reader: FrameReader
  readonly #listeners = new Set<(reason: ConnectionFailure) => void>()
  #end: ConnectionFailure | undefined

  constructor(
    readonly socket: SocketLike,
    /** Memory for the bodies of frames. */
    bodies?: Arena,
  ) {
    this.#reader = new FrameReader(UNAUTHENTICATED_FRAME_LIMIT, bodies)
    socket.on('data', (chunk) => this.#read(chunk))
    socket.on('error', (cause) =>
      this.close(
        cause instanceof ConnectionFailure ? cause : disconnected(messageOf(cause), cause),
      ),
    )
    socket.on('end', () => this.close(disconnected('the other end closed the connection')))
    socket.on('close', () => this.isOpen && this.close(disconnected('the connection was closed')))
  }

  get isOpen(): boolean {
    return this.#end === undefined
  }

  /** Bytes that the operating system has taken. */
  get sent(): number {
    return this.#written - this.socket.writableLength
  }

  /** Errors with the reason when the connection ends, or at once if it has ended. */
  readonly end$: Observable<never> = new Observable((subscriber) => {
    const listener = (reason: ConnectionFailure): void => subscriber.error(reason)
    this.onEnd(listener)
    subscriber.add(() => this.#listeners.delete(listener))
  })

  /** Emits the next frame. A frame that arrives while nobody waits for one ends the connection. */
  readonly next$: Observable<Frame> = new Observable((subscriber) => {
    this.receive = (next) => {
      this.receive = unexpected
      subscriber.next(next)
      subscriber.complete()
    }
  })

  /** As `end$`, without the memory of a subscription. */
  onEnd(listener: (reason: ConnectionFailure) => void): void {
    if (this.#end === undefined) this.#listeners.add(listener)
    else listener(this.#end)
  }

  /** Sets the length of the longest frame, once the other end is authenticated. */
  setFrameLimit(bytes: number): void {
    this.#reader.limit = bytes
  }

  /** Gives all pieces to the operating system in one call. */
  write(...pieces: readonly Uint8Array[]): void {
    if (!this.isOpen || pieces.length === 0) return
    for (const { length } of pieces) this.#written += length
    if (pieces.length === 1) {
      this.socket.write(pieces[0]!)
      return
    }
    this.socket.cork()
    for (const piece of pieces) this.socket.write(piece)
    this.socket.uncork()
  }

  /** Ends the connection, if it has not ended. */
  close(reason: ConnectionFailure): void {
    if (!this.isOpen) return
    this.#finish(reason)
    this.socket.destroy()
  }

  /** Tells the other end why it is refused, and ends the connection. */
  refuse(reason: ConnectionFailure): void {
    if (!this.isOpen) return
    this.write(frame('refuse', new TextEncoder().encode(reason.message.slice(0, 300))))
    this.end(reason)
  }

  /** Ends the connection, and lets the other end read what was written. */
  end(reason: ConnectionFailure): void {
    if (!this.isOpen) return
    this.#finish(reason)
    this.socket.setTimeout(CLOSE_TIMEOUT_MS, () => this.socket.destroy())
    this.socket.destroySoon()
  }

  #finish(reason: ConnectionFailure): void {
    this.#end = reason
    for (const listener of this.#listeners) listener(reason)
  }

  #read(chunk: Uint8Array): void {
    this.received += chunk.length
    this.#reader.push(chunk)
    for (let hasFrame = false; this.isOpen; hasFrame = true) {
      const next = this.#reader.next()
      if (next === undefined) return this.afterChunk?.(hasFrame)
      const fault = next.type === 'malformed' ? next : this.receive(next)
      if (fault) this.close(new ConnectionFailure('bad-frame', fault.reason))
    }
  }
}

const disconnected = (message: string, cause?: Error): ConnectionFailure =>
  new ConnectionFailure('peer-disconnected', message, { cause })
