import { ignoreElements, Observable, share, Subscription, tap } from 'rxjs'
import type { SchedulerLike, Subscriber } from 'rxjs'
import { isTable } from '../protocol/support/tableMark.ts'
import { fewChanges } from './btree.ts'
import { ROWS_PER_SLICE } from './changes.ts'
import { RangeWatchers } from './rangeWatchers.ts'
import { readPage, type SelectRange } from './readPage.ts'
import { isSameRow } from './sameRow.ts'
import type { AnyRows } from './sideBySide.ts'
import { viewOfMap } from './table.ts'
import type { Page } from './types.ts'

interface Watcher {
  readonly select: SelectRange
  readonly subscriber: Subscriber<Page<unknown, unknown>>
  /** The cursor, keys and rows of the last page, in a list that the subscriber cannot change. */
  last: readonly unknown[]
  unwatch?: () => void
}

/** To find a page costs about as much as to compare this many rows. */
const ROWS_PER_READ = 16

/** Reads a page again when a change can have touched it. It never patches one, so a page cannot drift. */
export class LivePages {
  readonly #all = new Set<Watcher>()
  readonly #ranges = new RangeWatchers<Watcher>()
  /** A queue, so that steady changes starve no page. */
  readonly #stale = new Set<Watcher>()
  readonly #connection$: Observable<never>
  #latest: AnyRows | undefined
  #table: object | undefined
  #pause: Subscription | undefined
  #emitting = 0

  constructor(
    tables$: Observable<AnyRows>,
    private readonly scheduler: SchedulerLike,
  ) {
    const forget = (): void => {
      this.#pause?.unsubscribe()
      this.#latest = this.#table = this.#pause = undefined
    }
    const complete = (): void => {
      for (const watcher of this.#stale) this.#read(watcher)
      forget()
    }
    this.#connection$ = tables$.pipe(
      tap({ next: (table) => this.#advance(table), error: forget, complete, unsubscribe: forget }),
      ignoreElements(),
      share(),
    )
  }

  page(select: SelectRange): Observable<Page<unknown, unknown>> {
    return new Observable((subscriber) => {
      const watcher: Watcher = { select, subscriber, last: [] }
      this.#all.add(watcher)
      subscriber.add(() => {
        this.#all.delete(watcher)
        this.#stale.delete(watcher)
        watcher.unwatch?.()
      })
      this.#read(watcher)
      this.#readSlice()
      return subscriber.closed ? undefined : this.#connection$.subscribe(subscriber)
    })
  }

  #advance(table: AnyRows): void {
    const changes = fewChanges(this.#latest, table, ROWS_PER_SLICE)
    this.#latest = table
    this.#table = isTable(table) ? table : undefined
    for (const watcher of changes ? this.#ranges.touchedBy(changes) : this.#all)
      this.#stale.add(watcher)
    this.#readSlice()
  }

  #readSlice(): void {
    // A table that a subscriber causes waits for the end of that emission.
    if (this.#emitting > 0 || this.#pause !== undefined) return
    let rows = 0
    for (const watcher of this.#stale) {
      if (rows >= ROWS_PER_SLICE) return this.#readLater()
      this.#read(watcher)
      rows += ROWS_PER_READ + watcher.last.length / 2
    }
  }

  #readLater(): void {
    // A scheduler may run the work before it returns.
    const pause = (this.#pause = new Subscription())
    const resume = (): void => {
      this.#pause = undefined
      this.#readSlice()
    }
    pause.add(this.scheduler.schedule(resume))
  }

  #read(watcher: Watcher): void {
    const { select, subscriber, last } = watcher
    this.#stale.delete(watcher)
    if (this.#latest === undefined) return
    this.#emitting++
    try {
      const { page, scan } = readPage((this.#table ??= viewOfMap(this.#latest)), select)
      if (subscriber.closed) return
      watcher.unwatch?.()
      watcher.unwatch = this.#ranges.add(watcher, scan)
      watcher.last = [page.cursor, ...page.rows.flat()]
      if (!haveSameItems(last, watcher.last)) subscriber.next(page)
    } catch (error) {
      subscriber.error(error)
    } finally {
      this.#emitting--
    }
  }
}

const haveSameItems = (a: readonly unknown[], b: readonly unknown[]): boolean =>
  a.length === b.length && a.every((item, i) => isSameRow(item, b[i]))
