import type { Envelope, Message } from '../../../lib/protocol/messages.ts'
import { bodyLength } from '../codec.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'

/** Bytes that a message counts besides its entries: about its head, its envelope and its place here. */
const MESSAGE_BYTES = 64

/** A message that small ones may overtake, with the number of small messages that were added before it. */
interface Bulk {
  readonly envelope: Envelope
  readonly smallBefore: number
}

/** Messages that wait to be sent, limited in bytes. If there are too many, the oldest are dropped. */
export class Outbox {
  #bulk = new Fifo<Bulk>()
  #small = new Fifo<Envelope>()
  /** Small messages that were ever added and removed. */
  #smallIn = 0
  #smallOut = 0
  #bytes = 0

  get isEmpty(): boolean {
    return this.#bulk.length + this.#small.length === 0
  }

  /** Bytes of the messages that wait. */
  get bytes(): number {
    return this.#bytes
  }

  /**
   * Adds a message. Returns how many older ones were dropped to stay within `limit`. The newest always stays,
   * however large it is.
   */
  push(envelope: Envelope, limit: number): number {
    if (isBulk(envelope.message)) this.#bulk.push({ envelope, smallBefore: this.#smallIn })
    else {
      this.#small.push(envelope)
      this.#smallIn++
    }
    this.#bytes += sizeOf(envelope)
    return this.trim(limit)
  }

  /** Drops the oldest messages beyond `limit` bytes, but never the newest. Returns how many. */
  trim(limit: number): number {
    let dropped = 0
    while (this.#bytes > limit && this.#bulk.length + this.#small.length > 1) {
      this.shift()
      dropped++
    }
    return dropped
  }

  /** Removes and returns the oldest message. */
  shift(): Envelope | undefined {
    const { first: head } = this.#bulk
    if (head === undefined || head.smallBefore > this.#smallOut) return this.shiftSmall()
    this.#bulk.shift()
    this.#bytes -= sizeOf(head.envelope)
    return head.envelope
  }

  /** Removes and returns the oldest message that need not wait for larger ones. */
  shiftSmall(): Envelope | undefined {
    const envelope = this.#small.shift()
    if (envelope === undefined) return undefined
    this.#smallOut++
    this.#bytes -= sizeOf(envelope)
    return envelope
  }

  clear(): void {
    this.#bulk = new Fifo()
    this.#small = new Fifo()
    this.#smallOut = this.#smallIn
    this.#bytes = 0
  }
}

/**
 * Entries and chunks of snapshots keep their order. A message that overtook them would seem to follow lost
 * entries, and all of them would be sent again. This includes appends without entries, which probe for the
 * end of the follower's log.
 */
const isBulk = ({ type }: Message): boolean =>
  type === 'append' || type === 'install' || type === 'forward'

const sizeOf = ({ message }: Envelope): number => MESSAGE_BYTES + bodyLength(message)
