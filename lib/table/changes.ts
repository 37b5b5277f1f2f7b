import type { SchedulerLike, Subscriber } from 'rxjs'
import { fewChanges } from './btree.ts'
import { isSameRow } from './sameRow.ts'
import { sideBySide, type AnyRows, type Change } from './sideBySide.ts'

export const NO_ROWS: AnyRows = /* @__PURE__ */ new Map()

/** Rows that are compared without a pause. They take some milliseconds. */
export const ROWS_PER_SLICE = 4096

/**
 * Emits the rows that differ between each table and the next. After a snapshot two tables share nothing, so it compares
 * them in slices, and then continues with the latest table.
 */
export class Comparison {
  /** Unless it is busy, the subscriber has all changes up to this table. */
  latest: AnyRows | undefined
  isBusy = false
  #reached: AnyRows | undefined

  constructor(
    private readonly subscriber: Subscriber<Change>,
    private readonly scheduler: SchedulerLike,
    private readonly onIdle: () => void,
    first?: AnyRows,
  ) {
    this.latest = this.#reached = first
  }

  advance(table: AnyRows): void {
    this.latest = table
    this.#reached ??= table
    if (!this.isBusy) this.#work(this.#catchUp())
  }

  *#catchUp(): Generator<Change | typeof PAUSE> {
    while (this.#reached !== this.latest)
      yield* changesBetween(this.#reached!, (this.#reached = this.latest!))
  }

  #work(steps: Iterator<Change | typeof PAUSE>): void {
    const { subscriber, scheduler } = this
    this.isBusy = true
    try {
      for (let step = steps.next(); step.done !== true; step = steps.next()) {
        if (subscriber.closed) return
        if (step.value === PAUSE) return subscriber.add(scheduler.schedule(() => this.#work(steps)))
        subscriber.next(step.value)
      }
    } catch (error) {
      return subscriber.error(error)
    }
    this.isBusy = false
    this.onIdle()
  }
}

const PAUSE = Symbol('pause')

function* changesBetween(before: AnyRows, after: AnyRows): Generator<Change | typeof PAUSE> {
  let compared = 0
  for (const change of fewChanges(before, after, ROWS_PER_SLICE) ?? sideBySide(before, after)) {
    if (compared++ === ROWS_PER_SLICE) {
      compared = 1
      yield PAUSE
    }
    if (!isSameRow(change.before, change.after)) yield change
  }
}
