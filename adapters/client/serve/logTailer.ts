import { Subscription, type Observable } from 'rxjs'
import type { Index } from '../../../lib/protocol/types.ts'
import type { LogEvent } from '../protocol/logEvent.ts'

/** Events from an index on, and where to read on. */
export interface EventPage<T> {
  /** Events in the order of the log. All events of one entry are on one page. */
  readonly items: readonly LogEvent<T>[]
  /** The index behind the page: read on from here. */
  readonly next: Index
}

/** A stream of events along the log, which can be read from any index on. */
export interface WatchSource<T> {
  /**
   * Returns the next page, of some hundred events at most, or an empty one if there are no more yet. Throws
   * `Compacted`.
   */
  readonly read: (from: Index) => EventPage<T>
  /** Emits when there may be more events. */
  readonly grown$: Observable<unknown>
  /**
   * Called if the client's side ends the connection during the watch, as when its process dies. Unless `isCertain`, a
   * proxy may have done that, and the client may live.
   */
  readonly onHangUp?: (hangUp?: { readonly isCertain: boolean }) => void
}

/** Receives the events of a {@link LogTailer}. */
export interface WatchSink<T> {
  /** Whether it can take no more events at the moment. */
  readonly isFull: () => boolean
  readonly next: (event: LogEvent<T>, isLastOfEntry: boolean) => void
  /** All events before this index were delivered. */
  readonly progress: (index: Index) => void
  readonly fail: (error: unknown) => void
}

/**
 * Reads events along the log, as fast as the sink takes them, so that nothing piles up here. Call `pump` when
 * the sink can take more.
 */
export class LogTailer<T> {
  readonly #subscription = new Subscription()
  #next: Index
  #isCaughtUp = false
  #isPumping = false

  constructor(
    readonly source: WatchSource<T>,
    from: Index,
    private readonly sink: WatchSink<T>,
  ) {
    this.#next = from
    const grown = (): void => {
      if (this.#isCaughtUp) this.pump()
    }
    this.#subscription.add(
      source.grown$.subscribe({ next: grown, error: (error: unknown) => this.#fail(error) }),
    )
  }

  /** Reads until there are no more events, or the sink is full. */
  pump(): void {
    if (this.#isPumping) return
    this.#isPumping = true
    try {
      this.#isCaughtUp = false
      while (!this.#subscription.closed && !this.#isCaughtUp && !this.sink.isFull())
        this.#readPage()
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#isPumping = false
    }
  }

  unsubscribe(): void {
    this.#subscription.unsubscribe()
  }

  #readPage(): void {
    const { items, next } = this.source.read(this.#next)
    for (const [i, event] of items.entries()) {
      const following = items[i + 1]
      this.sink.next(event, following?.index !== event.index)
      // A page of large events would fill the memory, so the rest is read again later.
      if (following && following.index !== event.index && this.sink.isFull())
        return void (this.#next = event.index + 1)
    }
    // Report progress without events, too: a quiet watch must not fall behind compaction.
    if (next > (items.at(-1)?.index ?? this.#next - 1) + 1) this.sink.progress(next)
    this.#isCaughtUp = items.length === 0
    this.#next = next
  }

  #fail(error: unknown): void {
    if (this.#subscription.closed) return
    this.#subscription.unsubscribe()
    this.sink.fail(error)
  }
}
