import { first, Observable, Subject } from 'rxjs'
import { waitingMemory } from '../../../lib/codec/heap.ts'
import { Overloaded, Stopped } from '../../../lib/protocol/errors.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'

export interface WaitingLimits {
  readonly maxOpenProposals: number
  readonly maxUncommittedBytes: number
}

interface Place {
  readonly bytes: number
  /** Of the decoded command. */
  readonly memory: number
  readonly fail: (error: unknown) => void
  /** Set when the check has ended, or the caller has cancelled. */
  release: (() => void) | undefined
}

const nothing = (): void => undefined

/** Commands whose checks run side by side. They go on in the order of the calls. */
export class WaitingCommands {
  readonly #drain$ = new Subject<void>()
  /** Emits when none waits any more, after one was refused with `Overloaded`. */
  readonly drain$: Observable<void> = this.#drain$
  readonly #places = new Fifo<Place>()
  #bytes = 0
  #memory = 0
  #hasRefused = false
  #isReleasing = false
  #isStopped = false

  constructor(private readonly limits: WaitingLimits) {}

  get isEmpty(): boolean {
    return this.#places.length === 0
  }

  /** Throws `Overloaded` from the moment that too much waits, until `drain$` emits. */
  checkRoom(): void {
    const { maxOpenProposals, maxUncommittedBytes } = this.limits
    this.#hasRefused ||=
      this.#places.length >= maxOpenProposals ||
      this.#bytes > maxUncommittedBytes ||
      this.#memory > waitingMemory()
    if (this.#hasRefused)
      throw new Overloaded(
        'too many commands wait for their schema, their version or for memory: try again later',
      )
  }

  /** Emits or errors as `check$` does, but after all earlier commands. */
  inTurn<C>(check$: Observable<C>, bytes: number, memory: number): Observable<C> {
    return new Observable((subscriber) => {
      const fail = (error: unknown): void => subscriber.error(error)
      if (this.#isStopped) return fail(new Stopped('none'))
      const place: Place = { bytes, memory, fail, release: undefined }
      let isReleased = false
      const settle = (release: () => void): void => {
        if (isReleased) return
        place.release = () => ((isReleased = true), release())
        this.#releaseFirst()
      }
      this.#places.push(place)
      this.#bytes += bytes
      this.#memory += memory
      subscriber.add(() => settle(nothing))
      return check$.subscribe({
        next: (command) => settle(() => (subscriber.next(command), subscriber.complete())),
        error: (error: unknown) => settle(() => fail(error)),
      })
    })
  }

  /** Call it while a command goes on. It then stays first, until `again` has run after the signal or its end. */
  holdFirst(signal$: Observable<unknown>, again: (error?: unknown) => void): void {
    const place = this.#places.first!
    place.release = undefined
    const resume = (error?: unknown): void => {
      place.release = () => again(error)
      this.#releaseFirst()
    }
    signal$.pipe(first()).subscribe({ next: () => resume(), error: resume })
  }

  stop(failure?: ErrorOptions): void {
    this.#isStopped = true
    for (const { fail } of [...this.#places]) fail(new Stopped('none', failure))
  }

  #releaseFirst(): void {
    if (this.#isReleasing) return
    this.#isReleasing = true
    // A place stays until its command has gone on, so that a call from an observer cannot pass those behind it.
    for (let place = this.#places.first; place?.release; place = this.#places.first) {
      const { release } = place
      release()
      if (place.release !== release) continue
      this.#bytes -= this.#places.shift()!.bytes
      this.#memory -= place.memory
    }
    this.#isReleasing = false
    if (!this.#hasRefused || !this.isEmpty) return
    this.#hasRefused = false
    this.#drain$.next()
  }
}
