import type { Envelope } from '../../../lib/protocol/messages.ts'
import type { Identity } from '../../../lib/protocol/types.ts'
import { encodeIdentity, isSameIdentity } from './clusterIdentity.ts'
import type { Connection } from '../../net/connection.ts'
import { frame } from '../../net/frame.ts'
import { Outbox } from './outbox.ts'
import { PART_BYTES, Parts } from './parts.ts'
import { MessageWriter } from './messageWriter.ts'

/** Bytes that a socket may hold unsent. */
export const SOCKET_BYTES = 1024 * 1024

/** The same while a message is sent in parts, so that other messages wait for no more than this. */
const SOCKET_BYTES_IN_PARTS = 2 * PART_BYTES

/** Messages with a longer body are sent in parts. */
const WHOLE_BYTES = 2 * 1024 * 1024

/** A promise costs less than `queueMicrotask`, which creates a resource for asynchronous hooks. */
const done = Promise.resolve()

/**
 * Sends the messages to one peer on its connection. They keep their order, unless the connection is
 * congested.
 */
export class Sender {
  readonly #outbox = new Outbox()
  readonly #writer = new MessageWriter()
  #connection: Connection | undefined
  #isFlushing = false
  /** Whether the connection could not take all messages. Until it has, small ones go first. */
  #isCongested = false
  /** The message that is being sent in parts. */
  #parts: Parts | undefined
  /** The latest identity of this server, for all peers. */
  #identity: Identity | undefined
  /** The identity that was last sent on this connection. */
  #sentIdentity: Identity | undefined

  /**
   * Sends a message with the others of this turn, or as soon as the connection can take it. Returns how many
   * older ones were dropped.
   */
  send(envelope: Envelope, bodyBytes: number, limit: number): number {
    const dropped = this.#outbox.push(envelope, bodyBytes, limit)
    this.#flushSoon(envelope.isLast)
    return dropped
  }

  /** Tells the peer to which cluster this server belongs, now or once it is connected. */
  introduce(own: Identity): void {
    this.#identity = own
    this.#flushSoon()
  }

  /** Sends on this connection from now on. */
  open(connection: Connection): void {
    this.#connection = connection
    this.#parts = this.#sentIdentity = undefined
    this.#isCongested = false
    connection.socket.on('drain', this.#flush)
    this.#flush()
  }

  /** Sends now what would leave at the end of this turn. */
  readonly flushIfDue = (): void => {
    if (this.#isFlushing) this.#flush()
  }

  /** Drops the messages that wait. */
  clear(): void {
    this.#outbox.clear()
  }

  /** The connection is lost, with all messages that it had not delivered. */
  close(): void {
    this.clear()
    this.#connection = undefined
  }

  #flushSoon(isLast?: boolean): void {
    if (this.#isFlushing || this.#connection === undefined) return
    this.#isFlushing = true
    // A tick comes after the promises of this turn, whose callers may send more.
    if (isLast === false) process.nextTick(this.flushIfDue)
    else void done.then(this.flushIfDue)
  }

  readonly #flush = (): void => {
    this.#isFlushing = false
    const connection = this.#connection
    if (connection === undefined) return
    const { writableLength } = connection.socket
    let hasMore = this.#parts !== undefined || !this.#outbox.isEmpty
    while (hasMore && this.#writer.bytes + writableLength < this.#limit) {
      this.#addNext()
      hasMore = this.#parts !== undefined || !this.#outbox.isEmpty
    }
    this.#isCongested = hasMore
    // The messages may carry an older identity, and there may be none.
    if (!this.#isCongested) this.#sendIdentity(this.#identity)
    connection.write(...this.#writer.finish())
  }

  get #limit(): number {
    return this.#parts === undefined ? SOCKET_BYTES : SOCKET_BYTES_IN_PARTS
  }

  /** Writes the next message, or a part of one. There must be one. */
  #addNext(): void {
    const small = this.#isCongested ? this.#outbox.shiftSmall() : undefined
    if (small === undefined && this.#parts !== undefined) return this.#addPart(this.#parts)
    const { envelope, bodyBytes } = small ?? this.#outbox.shift()!
    const { identity, message } = envelope
    this.#sendIdentity(identity)
    if (bodyBytes > WHOLE_BYTES) {
      this.#parts = new Parts(envelope)
      this.#writer.addFrame(this.#parts.begin())
    } else this.#writer.add(message, bodyBytes)
  }

  #addPart(parts: Parts): void {
    // The message counts as sent with its last part.
    this.#sendIdentity(parts.envelope.identity)
    this.#writer.addFrame(...parts.next())
    if (parts.isOver) this.#parts = undefined
  }

  /** The peer applies an identity to all messages behind it. */
  #sendIdentity(identity: Identity | undefined): void {
    if (identity === undefined) return
    if (isSameIdentity(identity, this.#sentIdentity)) return
    this.#sentIdentity = identity
    this.#writer.addFrame(frame('identity', encodeIdentity(identity)))
  }
}
