import { getHeapStatistics } from 'node:v8'
import { asyncScheduler, Observable, Subject, type SchedulerLike, type Subscriber } from 'rxjs'
import { Overloaded } from '../../../lib/protocol/errors.ts'
import { containerBytes } from '../../../lib/support/memory.ts'

/** A client, as far as its responses take memory. */
export interface Recipient {
  /** Bytes that it has not read yet. 0 once it is gone. */
  readonly unsent: number
  /** Disconnects it. */
  drop(): void
}

interface Waiter {
  readonly recipient: Recipient
  readonly subscriber: Subscriber<void>
  readonly since: number
}

/** Milliseconds between two measurements. Sockets do not report what they have sent. */
const SWEEP_MS = 10

/** Milliseconds after which a client that reads nothing is dropped, if others need its memory. */
const STALL_MS = 5_000

/** Milliseconds that a response waits for memory. */
const WAIT_MS = 30_000

/** About the memory of a response that waits: a list of 1,000 references. */
const WAITER_BYTES = 64 * 1024

/** What a socket keeps for a write that waits, besides its bytes. */
const WRITE_BYTES = 1024

/**
 * Bounds the memory of all responses that clients have not read yet. Encode a response only while
 * there is room, and then `spend` its bytes.
 */
export class ResponseBudget {
  readonly #held = new Map<Recipient, { bytes: number; writes: number; movedAt: number }>()
  readonly #waiters = new Set<Waiter>()
  readonly #freed$ = new Subject<void>()
  #used = 0
  #wasShort = false
  #isSweeping = false

  /** `bytes` defaults to 32 MiB, or less, so that all budgets fit into what a full server has left. One response may exceed it. */
  constructor(
    private readonly scheduler: SchedulerLike = asyncScheduler,
    private readonly bytes = Math.min(
      32 * 2 ** 20,
      getHeapStatistics().heap_size_limit / 16,
      containerBytes() / 32,
    ),
  ) {}

  /** Emits when there may be room again, after `hasRoom` has returned false. */
  get freed$(): Observable<void> {
    return this.#freed$
  }

  /** One client gets an eighth, so that it cannot keep the others waiting. */
  hasRoom(recipient: Recipient): boolean {
    const { unsent } = recipient
    const writes = unsent && (this.#held.get(recipient)?.writes ?? 0)
    if (this.#used < this.bytes && unsent + WRITE_BYTES * writes < this.bytes / 8) return true
    this.#wasShort = true
    this.#sweepSoon()
    return false
  }

  /** Counts bytes that were written to a client, until it has read them. */
  spend(recipient: Recipient, bytes: number): void {
    const held = this.#held.get(recipient)
    if (held) {
      held.bytes += bytes
      held.writes++
    } else this.#held.set(recipient, { bytes, writes: 1, movedAt: this.scheduler.now() })
    this.#used += bytes
    this.#sweepSoon()
  }

  /** Emits once there is room, at once if possible. Errors with `Overloaded` if too many wait, or too long. */
  waitForRoom(recipient: Recipient): Observable<void> {
    return new Observable((subscriber) => {
      const waiter = { recipient, subscriber, since: this.scheduler.now() }
      if (this.hasRoom(recipient)) return admit(waiter)
      if (this.#waiters.size >= this.bytes / WAITER_BYTES) return refuse(waiter)
      this.#waiters.add(waiter)
      return () => this.#waiters.delete(waiter)
    })
  }

  #sweepSoon(): void {
    if (this.#isSweeping) return
    this.#isSweeping = true
    this.scheduler.schedule(() => this.#sweep(), SWEEP_MS)
  }

  #sweep(): void {
    const [now, wasShort] = [this.scheduler.now(), this.#wasShort]
    this.#isSweeping = this.#wasShort = false
    this.#measure(now)
    for (const waiter of this.#waiters) {
      if (this.hasRoom(waiter.recipient)) admit(waiter)
      else if (now - waiter.since >= WAIT_MS) refuse(waiter)
    }
    if (wasShort) this.#freed$.next()
    if (this.#held.size > 0) this.#sweepSoon()
  }

  #measure(now: number): void {
    this.#used = 0
    for (const [recipient, held] of this.#held) {
      const { unsent } = recipient
      if (unsent < held.bytes) {
        held.movedAt = now
        held.writes *= unsent / held.bytes
      }
      if (unsent === 0) this.#held.delete(recipient)
      held.bytes = unsent
      this.#used += unsent + WRITE_BYTES * held.writes
    }
    if (this.#used < this.bytes) return
    for (const [recipient, { movedAt }] of this.#held)
      if (now - movedAt >= STALL_MS) recipient.drop()
  }
}

function admit({ subscriber }: Waiter): void {
  subscriber.next()
  subscriber.complete()
}

const refuse = ({ subscriber }: Waiter): void =>
  subscriber.error(
    new Overloaded('too many large requests and responses are under way: try again later'),
  )
