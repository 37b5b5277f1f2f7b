import type { SchedulerLike } from 'rxjs'
import { Stopped } from '../../../lib/protocol/errors.ts'
import type { Answer } from '../../../lib/protocol/turn.ts'
import type { Millis } from '../../../lib/protocol/types.ts'
import { callSafely } from '../../../lib/support/report.ts'
import { TurnEnd } from '../../../lib/support/turnEnd.ts'
import type { Semaphore } from './semaphore.ts'

/** What the reducer can answer to a read. */
export type ReadAnswer = Extract<Answer, { readonly type: 'readable' | 'unreadable' }>

/** Called once, when the applied state is fresh enough for a query, or never will be. */
export interface ReadObserver {
  readonly ready: () => void
  readonly fail: (error: Error) => void
}

interface PendingRead extends ReadObserver {
  isCancelled: boolean
}

/** The reads of one turn. */
interface ReadBatch {
  readonly sentAt: Millis
  readonly reads: readonly PendingRead[]
}

/**
 * Linearizable reads: each waits until a quorum has confirmed the leader, and this server has applied everything that
 * was committed when the read began. Reads of one turn share a ticket. A read that could not be confirmed is sent again
 * once a leader is known.
 */
export class QuorumReads {
  /** Reads that wait for an answer of the reducer, by ticket. */
  readonly #sent = new Map<number, ReadBatch>()
  /** Reads of this turn. */
  #open: PendingRead[] = []
  #waitingForLeader = new Set<PendingRead>()
  readonly #turnEnd: TurnEnd
  #stopped: Stopped | undefined
  #ticket: number
  /** The applied state includes everything that was committed at this time. */
  #confirmedAt = -Infinity

  constructor(
    private readonly emit: (ticket: number) => void,
    firstTicket: number,
    turnScheduler: SchedulerLike,
    private readonly clock: Pick<SchedulerLike, 'now'>,
    private readonly semaphore: Semaphore,
  ) {
    this.#ticket = firstTicket
    this.#turnEnd = new TurnEnd(() => this.#send(), turnScheduler)
  }

  /** Returns a function that cancels the read. */
  submit(observer: ReadObserver): () => void {
    const refusal = this.#stopped ?? this.semaphore.tryAcquire()
    if (refusal !== undefined) {
      observer.fail(refusal)
      return () => undefined
    }
    const read: PendingRead = { ready: observer.ready, fail: observer.fail, isCancelled: false }
    this.#enqueue([read])
    return () => {
      read.isCancelled = true
      // A cancelled read that was sent stays in memory until it is answered, so it keeps its place in the semaphore.
      if (this.#waitingForLeader.delete(read)) this.semaphore.release()
    }
  }

  /** Whether the applied state includes everything that was acknowledged `ms` ago. */
  isConfirmedWithin(ms: Millis): boolean {
    return this.clock.now() - this.#confirmedAt <= ms
  }

  get isAwaited(): boolean {
    return this.#sent.size + this.#open.length + this.#waitingForLeader.size > 0
  }

  onAnswer(answer: ReadAnswer): void {
    const batch = this.#sent.get(answer.ticket)
    if (batch === undefined) return
    this.#sent.delete(answer.ticket)
    const { sentAt, reads } = batch
    const waiting = reads.filter(({ isCancelled }) => !isCancelled)
    if (answer.type === 'unreadable') {
      this.semaphore.release(reads.length - waiting.length)
      for (const read of waiting) this.#waitingForLeader.add(read)
      return
    }
    // The state may lack what was committed after the reads were sent, so their time counts and not the present.
    this.#confirmedAt = Math.max(this.#confirmedAt, sentAt)
    this.semaphore.release(reads.length)
    // An observer may cancel other reads.
    for (const read of waiting) if (!read.isCancelled) callSafely(() => read.ready())
  }

  /** Call it when a leader is known: sends the reads that waited for one. */
  retry(): void {
    if (this.#waitingForLeader.size === 0) return
    const reads = [...this.#waitingForLeader]
    this.#waitingForLeader.clear()
    this.#enqueue(reads)
  }

  stop(cause?: unknown): void {
    if (this.#stopped !== undefined) return
    const stopped = new Stopped('none', cause === undefined ? undefined : { cause })
    this.#stopped = stopped
    this.#turnEnd.cancel()
    const sent = [...this.#sent.values()].flatMap(({ reads }) => reads)
    const waiting = [...sent, ...this.#open, ...this.#waitingForLeader]
    this.#sent.clear()
    this.#open = []
    this.#waitingForLeader.clear()
    for (const read of waiting) if (!read.isCancelled) callSafely(() => read.fail(stopped))
  }

  #enqueue(reads: readonly PendingRead[]): void {
    for (const read of reads) this.#open.push(read)
    this.#turnEnd.request()
  }

  #send(): void {
    const ticket = this.#ticket++
    this.#sent.set(ticket, { sentAt: this.clock.now(), reads: this.#open })
    this.#open = []
    this.emit(ticket)
  }
}
