import { Subscription, type Observable } from 'rxjs'
import type { Index } from '../../../lib/protocol/types.ts'
import type { LogEvent } from '../protocol/logEvent.ts'
import type { Recheck } from './checkedStream.ts'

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

/** Decides about each page of a {@link LogTailer}. */
export interface WatchGuard<T> {
  readonly check: () => Recheck | Promise<Recheck>
  /** Returns the source for the topic that the latest check has left. */
  readonly reopen: () => WatchSource<T>
  /** Whether a page is read again after a slow check, to save memory. Some sources give each event only once. */
  readonly readsAgain: boolean
}

/**
 * Reads events along the log, as fast as the sink takes them, so that nothing piles up here. Call `pump` when
 * the sink can take more.
 */
export class LogTailer<T> {
  #growth = new Subscription()
  #next: Index
  /** The events before this index existed when the latest check began, which has passed. */
  #allowedUntil: Index = 0
  #isCaughtUp = false
  #isPumping = false
  #isChecking = false

  constructor(
    public source: WatchSource<T>,
    private readonly guard: WatchGuard<T>,
    from: Index,
    private readonly sink: WatchSink<T>,
  ) {
    this.#next = from
    this.#follow()
  }

  /** Reads until there are no more events, or the sink is full. */
  pump(): void {
    if (this.#isPumping) return
    this.#isPumping = true
    try {
      this.#isCaughtUp = false
      while (!this.#growth.closed && !this.#isChecking && !this.#isCaughtUp && !this.sink.isFull())
        this.#readPage()
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#isPumping = false
    }
  }

  unsubscribe(): void {
    this.#growth.unsubscribe()
  }

  #follow(): void {
    const grown = (): void => {
      if (this.#isCaughtUp) this.pump()
    }
    this.#growth.unsubscribe()
    const own = (this.#growth = new Subscription())
    own.add(
      this.source.grown$.subscribe({ next: grown, error: (error: unknown) => this.#fail(error) }),
    )
  }

  #readPage(): void {
    const page = this.source.read(this.#next)
    const until = this.#allowedUntil
    // A check covers one attempt to send, because a slow client may take the rest much later.
    this.#allowedUntil = 0
    if (page.items.length === 0) return this.#send(page)
    if (page.items[0]!.index < until) return this.#send(partOf(page, until))
    const recheck = this.guard.check()
    if (!(recheck instanceof Promise)) return this.#onChecked(recheck, page.next, page)
    this.#await(recheck, page.next, this.guard.readsAgain ? undefined : page)
  }

  #await(recheck: Promise<Recheck>, until: Index, page: EventPage<T> | undefined): void {
    this.#isChecking = true
    void recheck.then((it) => {
      this.#onChecked(it, until, page)
      this.#isChecking = false
      this.pump()
      this.#allowedUntil = 0
    })
  }

  #onChecked(recheck: Recheck, until: Index, page: EventPage<T> | undefined): void {
    if (typeof recheck !== 'string') return this.#fail(recheck)
    if (this.#growth.closed) return
    try {
      if (recheck === 'same' && page !== undefined) return this.#send(page)
      this.#allowedUntil = until
      if (recheck === 'same') return
      this.source = this.guard.reopen()
      this.#follow()
    } catch (error) {
      this.#fail(error)
    }
  }

  #send({ items, next }: EventPage<T>): void {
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
    if (this.#growth.closed) return
    this.#growth.unsubscribe()
    this.sink.fail(error)
  }
}

const partOf = <T>(page: EventPage<T>, until: Index): EventPage<T> =>
  page.next <= until
    ? page
    : { items: page.items.filter(({ index }) => index < until), next: until }
