import {
  asyncScheduler,
  defer,
  filter,
  ignoreElements,
  map,
  Observable,
  share,
  Subject,
  tap,
  type SchedulerLike,
} from 'rxjs'
import { isTable } from '../protocol/support/tableMark.ts'
import { isInstance } from '../protocol/support/values.ts'
import { btrees, fewChanges } from './btree.ts'
import { ChangeFeed } from './changeFeed.ts'
import { NO_ROWS, ROWS_PER_SLICE } from './changes.ts'
import type { Table } from './publicTable.ts'
import type { AnyRows } from './sideBySide.ts'
import { describe, toKey, type TreeKey } from './keys.ts'
import { LivePages } from './livePages.ts'
import { beginsWithoutRows, withoutPlaceholder } from './placeholder.ts'
import { isSameRow } from './sameRow.ts'
import type { Key, Page, RowChange } from './types.ts'

/** The streams of a table. They compare rows by content, and end as their source does. */
export interface Rows<K, V> {
  /** Gives each subscriber the present rows, as changes without `before`, and then each change. */
  readonly all$: Observable<RowChange<K, V>>
  /** Each row that changes after the first table, in the order of the keys. Hot: its subscribers share one comparison. */
  readonly changes$: Observable<RowChange<K, V>>
  /** Emits the present row, and then each change of it. `undefined` stands for no row. */
  row(key: K): Observable<V | undefined>
}

/** What `rowsOf` returns. Unlike `Rows`, it needs the exact types of the table. */
export interface PagedRows<K extends Key, V> extends Rows<K, V> {
  /**
   * Emits `pageOf` the range that `select` returns: at once, and whenever that page changes. `select` must depend only on
   * its table. If it throws, only this subscriber gets the error.
   *
   * ```ts
   * orders.page((table) => table.by('user', 'ada', { limit: 10 })).subscribe(({ rows }) => render(rows))
   * ```
   */
  page<PageKey, Row>(
    select: (table: Table<K, V>) => IterableIterator<[PageKey, Row]>,
  ): Observable<Page<PageKey, Row>>
}

/**
 * Turns the versions of a table into streams of its rows. Call it once, and share the result: a change then costs
 * the same however many other rows have subscribers.
 *
 * ```ts
 * const seats = rowsOf(node.select((state) => state.seats))
 * seats.row('1A').subscribe(console.log)
 * seats.all$.subscribe(({ key, before, after }) => console.log(key, before, after))
 * ```
 *
 * Before the upgrade that brings the table, the source may emit a `Map`, or `undefined` for no rows. `all$`,
 * `changes$` and `page` pause on the `scheduler` while they read thousands of rows.
 */
export function rowsOf<K extends Key, V>(
  source$: Observable<ReadonlyMap<K, V> | undefined>,
  scheduler: SchedulerLike = asyncScheduler,
): PagedRows<K, V> {
  const tables$ = source$.pipe(map(toRows))
  const present$ = withoutPlaceholder(tables$)
  const watched = new WatchedRows(present$)
  const pages = new LivePages(present$, scheduler)
  const feed = new ChangeFeed(tables$, scheduler, watched)
  // A source with `startWith(undefined)` asks for the present rows, also for a late subscriber.
  const changes$ = defer(() =>
    feed.hasBegunWithoutRows && beginsWithoutRows(tables$) ? feed.all$ : feed.changes$,
  )
  return {
    all$: feed.all$ as Observable<RowChange<K, V>>,
    changes$: changes$ as Observable<RowChange<K, V>>,
    row: (key) => watched.row(toKey(key)) as Observable<V | undefined>,
    page(select) {
      if (typeof select === 'function') return pages.page(select) as Observable<never>
      throw new TypeError(
        `page got ${describe(select)}: expected a function, such as (table) => table.range({ limit: 10 })`,
      )
    },
  }
}

function toRows(value: unknown): AnyRows {
  if (value === undefined) return NO_ROWS
  if (isTable(value) || isInstance(value, Map)) return value
  throw new TypeError(
    `rowsOf got ${describe(value)}: expected a table, as from node.select((state) => state.seats)`,
  )
}

const NOT_YET = Symbol('not yet')

/** Unlike `distinctUntilChanged`, it keeps the latest of equal rows, with which the next one shares its objects. */
const distinctRows = (rows$: Observable<unknown>): Observable<unknown> =>
  defer(() => {
    let last: unknown = NOT_YET
    return rows$.pipe(filter((row) => !isSameRow(last, (last = row))))
  })

/** To find a change costs at most as much as to look up this many keys. */
const LOOKUPS_PER_CHANGE = 8

/** Gives each change to the subscribers of its row alone. */
class WatchedRows {
  readonly #subjects = btrees.create<Subject<unknown>>()
  readonly #connection$: Observable<never>
  #latest: AnyRows | undefined

  constructor(tables$: Observable<AnyRows>) {
    const forget = (): void => (this.#latest = undefined)
    const next = (table: AnyRows): void => this.#advance(table)
    this.#connection$ = tables$.pipe(
      tap({ next, error: forget, complete: forget, unsubscribe: forget }),
      ignoreElements(),
      share(),
    )
  }

  get latest(): AnyRows | undefined {
    return this.#latest
  }

  row(key: Key): Observable<unknown> {
    const rows$ = new Observable((subscriber) => {
      const row$ = this.#subjects.get(key) ?? new Subject()
      this.#subjects.set(key, row$)
      subscriber.add(row$.subscribe((row) => subscriber.next(row)))
      subscriber.add(() => {
        if (!row$.observed) this.#subjects.delete(key)
      })
      if (this.#latest !== undefined) subscriber.next(this.#latest.get(key))
      return subscriber.closed ? undefined : this.#connection$.subscribe(subscriber)
    })
    return distinctRows(rows$)
  }

  #advance(table: AnyRows): void {
    const before = this.#latest
    this.#latest = table
    // A subscriber may end the connection, or cause the next table.
    for (const key of this.#keysToRead(before, table))
      if (this.#latest !== undefined) this.#subjects.get(key)?.next(this.#latest.get(key))
  }

  /** The changed keys, or the watched ones if that is less work. */
  #keysToRead(before: AnyRows | undefined, after: AnyRows): readonly TreeKey[] {
    const limit = Math.min(this.#subjects.size / LOOKUPS_PER_CHANGE, ROWS_PER_SLICE)
    const changed = limit < 1 ? undefined : fewChanges(before, after, limit)
    return changed?.map(({ key }) => key) ?? Array.from(this.#subjects.entries(), ([key]) => key)
  }
}
