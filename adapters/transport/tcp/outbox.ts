import type { Envelope, Message } from '../../../lib/protocol/messages.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'

/** Bytes that a message counts besides its entries: about its head, its envelope and its place here. */
const MESSAGE_BYTES = 64

/** A message in the outbox. */
interface Queued {
  readonly envelope: Envelope
  readonly bodyBytes: number
  /** Counts the messages that were added before it. */
  readonly number: number
}

/** Messages that wait to be sent, limited in bytes. If there are too many, the oldest are dropped. */
export class Outbox {
  #bulk = new Fifo<Queued>()
  #small = new Fifo<Queued>()
  #added = 0
  #bytes = 0

  get isEmpty(): boolean {
    return this.#bytes === 0
  }

  /** Bytes of the messages that wait. */
  get bytes(): number {
    return this.#bytes
  }

  /**
   * Adds a message. Returns how many older ones were dropped to stay within `limit`. The newest always stays,
   * however large it is.
   */
  push(envelope: Envelope, bodyBytes: number, limit: number): number {
    const size = MESSAGE_BYTES + bodyBytes
    let dropped = 0
    while (this.#bytes + size > limit && this.shift() !== undefined) dropped++
    const queue = isBulk(envelope.message) ? this.#bulk : this.#small
    queue.push({ envelope, bodyBytes, number: this.#added++ })
    this.#bytes += size
    return dropped
  }

  /** Removes and returns the oldest message. */
  shift(): Queued | undefined {
    const bulk = this.#bulk.first
    const isBulkOlder = bulk !== undefined && bulk.number < (this.#small.first?.number ?? Infinity)
    return this.#shiftFrom(isBulkOlder ? this.#bulk : this.#small)
  }

  /** Removes and returns the oldest message that need not wait for larger ones. */
  shiftSmall(): Queued | undefined {
    return this.#shiftFrom(this.#small)
  }

  clear(): void {
    this.#bulk = new Fifo()
    this.#small = new Fifo()
    this.#bytes = 0
  }

  #shiftFrom(queue: Fifo<Queued>): Queued | undefined {
    const queued = queue.shift()
    if (queued !== undefined) this.#bytes -= MESSAGE_BYTES + queued.bodyBytes
    return queued
  }
}

/**
 * Entries and chunks of snapshots keep their order. A message that overtook them would seem to follow lost
 * entries, and all of them would be sent again. This includes appends without entries, which probe for the
 * end of the follower's log.
 */
const isBulk = ({ type }: Message): boolean =>
  type === 'append' || type === 'install' || type === 'forward'
