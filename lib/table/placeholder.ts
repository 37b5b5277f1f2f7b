// A source may have `startWith(undefined)`, to begin `changes$` with all rows. That value says nothing about the rows.
import { Observable, take } from 'rxjs'
import { NO_ROWS } from './changes.ts'
import type { AnyRows } from './sideBySide.ts'

/** Whether a new subscription gets `undefined` at once. A state before its upgrade does that too, but has no rows. */
export function beginsWithoutRows(tables$: Observable<AnyRows>): boolean {
  let first: AnyRows | undefined
  // The shared subscription reports errors.
  const observer = { next: (table: AnyRows) => (first = table), error: () => {} }
  tables$.pipe(take(1)).subscribe(observer).unsubscribe()
  return first === NO_ROWS
}

/** Drops an `undefined` that a table follows during `subscribe`. Any other may be that of a state without the table. */
export const withoutPlaceholder = (tables$: Observable<AnyRows>): Observable<AnyRows> =>
  new Observable((subscriber) => {
    let mayHold = true
    let isHeld = false
    const release = (): void => {
      const wasHeld = isHeld
      mayHold = isHeld = false
      if (wasHeld) subscriber.next(NO_ROWS)
    }
    const next = (table: AnyRows): void => {
      isHeld = mayHold &&= table === NO_ROWS
      if (!isHeld) subscriber.next(table)
    }
    const complete = (): void => {
      release()
      subscriber.complete()
    }
    subscriber.add(
      tables$.subscribe({ next, complete, error: (error: unknown) => subscriber.error(error) }),
    )
    release()
  })
