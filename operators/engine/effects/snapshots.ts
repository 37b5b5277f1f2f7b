import {
  Observable,
  type OperatorFunction,
  type SchedulerLike,
  type Subscriber,
  type Subscription,
} from 'rxjs'
import { ChangedInPlace } from '../../../lib/codec/changedInPlace.ts'
import type { RaftError } from '../../../lib/protocol/errors.ts'
import type { Event } from '../../../lib/protocol/events.ts'
import type { SnapshotChunk, Step } from '../../../lib/protocol/turn.ts'
import type { Index, Position } from '../../../lib/protocol/types.ts'
import { inSlices } from '../../../lib/support/inSlices.ts'
import { monotonicScheduler } from '../../../lib/support/monotonic.ts'

/** A state machine that can give and restore its state. */
export interface Snapshots {
  /** Begins a snapshot of the present state. The machine can apply commands meanwhile. */
  readonly capture: () => Capture
  /** Restores a chunk of a snapshot. The last chunk replaces the present state. Left out if another effect does it. */
  readonly restore?: (chunk: SnapshotChunk) => void
  /** After the last chunk: the steps that remain before the restored state replaces the present one, if there are any. */
  readonly finishRestore?: () => Iterator<void, void> | undefined
  /** The log is compacted: no one reads entries before this index. */
  readonly forget?: (before: Index) => void
}

/** A snapshot in progress, of the state after the entry at `position`. */
export interface Capture {
  readonly position: Position
  /** Calls `give` with the next chunk, or `fail`, at once or later. The bytes are valid until the next call. */
  readonly next: (
    give: (bytes: Uint8Array, isLast: boolean) => void,
    fail: (error: unknown) => void,
  ) => void
  /** Ends the snapshot early. */
  readonly close: () => void
}

/**
 * Captures and restores snapshots, one chunk for each request of a step. So a large state does not block the node.
 *
 * ```
 * steps      --f----n---r--     f requests the first chunk, n the next; r brings one to restore
 * snapshots  ---c----c--d--     c: captured; d: restored
 * ```
 *
 * `check` runs at the start and before each capture. Its error becomes a notice, and prevents the snapshot.
 *
 * Completes with the steps. Errors if the state machine throws, which stops the node.
 */
export function snapshots(
  machine: Snapshots,
  scheduler: SchedulerLike = monotonicScheduler,
  check: () => RaftError | undefined = () => undefined,
): OperatorFunction<Step, Event> {
  return (steps) =>
    new Observable<Event>((subscriber) => {
      const streamer = new SnapshotStreamer(machine, scheduler, subscriber, check)
      streamer.findRefusal()
      subscriber.add(() => streamer.stopCapture())
      return steps.subscribe({
        next: (step) => streamer.onStep(step),
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      })
    })
}

/** The snapshot in progress of one subscription. */
class SnapshotStreamer {
  #capture: Capture | undefined
  #offset = 0
  #finishing: Subscription | undefined

  constructor(
    private readonly machine: Snapshots,
    private readonly scheduler: SchedulerLike,
    private readonly subscriber: Subscriber<Event>,
    private readonly check: () => RaftError | undefined,
  ) {}

  findRefusal(): RaftError | undefined {
    const error = this.check()
    if (error !== undefined) this.#report(error.code, error.message)
    return error
  }

  #report(code: string, message: string): void {
    this.subscriber.next({
      type: 'notice',
      at: this.scheduler.now(),
      source: 'engine',
      code,
      message,
    })
  }

  onStep({ state, disk, restore, capture }: Step): void {
    try {
      if (state.snapshots.writing === undefined) this.stopCapture()
      for (const request of disk) {
        if (request.type === 'forget') this.machine.forget?.(request.before)
      }
      if (restore !== undefined) this.#restore(restore)
      if (capture === 'first') this.#startCapture()
      if (capture !== undefined) this.#requestChunk()
    } catch (error) {
      this.subscriber.error(error)
    }
  }

  stopCapture(): void {
    this.#capture?.close()
    this.#capture = undefined
  }

  #restore(chunk: SnapshotChunk): void {
    if (this.machine.restore === undefined) return
    this.#finishing?.unsubscribe()
    this.machine.restore(chunk)
    const { mark, isLast } = chunk
    const event = { type: 'pieceRestored', index: mark.index, isLast } as const
    const steps = isLast ? this.machine.finishRestore?.() : undefined
    if (steps === undefined) return this.subscriber.next({ ...event, at: this.scheduler.now() })
    this.#finishing = inSlices(() => steps, this.scheduler).subscribe({
      next: () => this.subscriber.next({ ...event, at: this.scheduler.now(), isLate: true }),
      error: (error: unknown) => this.subscriber.error(error),
    })
    this.subscriber.add(this.#finishing)
  }

  #startCapture(): void {
    this.stopCapture()
    const error = this.findRefusal()
    if (error)
      return this.subscriber.next({ type: 'captureRefused', at: this.scheduler.now(), error })
    this.#capture = this.machine.capture()
    this.#offset = 0
  }

  #requestChunk(): void {
    const capture = this.#capture
    // Ignore the chunk if another capture has begun meanwhile.
    capture?.next(
      (bytes, isLast) => {
        if (capture === this.#capture) this.#emitChunk(capture, bytes, isLast)
      },
      (error) => {
        if (capture === this.#capture) this.#fail(error)
      },
    )
  }

  /** The log still has all entries, so a torn snapshot only has to be taken again. */
  #fail(error: unknown): void {
    if (!(error instanceof ChangedInPlace)) return this.subscriber.error(error)
    this.stopCapture()
    this.#report('state-changed', error.message)
    this.subscriber.next({ type: 'captureRefused', at: this.scheduler.now(), error })
  }

  #emitChunk({ position }: Capture, bytes: Uint8Array, isLast: boolean): void {
    const offset = this.#offset
    this.#offset += bytes.length
    if (isLast) this.stopCapture()
    const at = this.scheduler.now()
    this.subscriber.next({ type: 'captured', at, ...position, offset, bytes, isLast })
  }
}
