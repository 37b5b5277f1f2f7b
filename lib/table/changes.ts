import type { SchedulerLike, Subscriber } from 'rxjs'
import { isTable } from '../protocol/support/tableMark.ts'
import { fewChanges } from './btree.ts'
import { compareKeys, toKey, type TreeKey } from './keys.ts'
import { isSameRow } from './sameRow.ts'
import type { RowChange } from './types.ts'

export type AnyRows = ReadonlyMap<unknown, unknown>
export type Change = RowChange<unknown, unknown>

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

/** Yields each key of either side, in order. */
function* sideBySide(before: AnyRows, after: AnyRows): Generator<Change> {
  const [olds, nexts] = [inOrder(before), inOrder(after)]
  let [old, next] = [olds.next().value, nexts.next().value]
  while (old !== undefined || next !== undefined) {
    const order = old === undefined ? 1 : next === undefined ? -1 : compareKeys(old[0], next[0])
    yield {
      key: (order > 0 ? next! : old!)[0],
      before: order > 0 ? undefined : old![1],
      after: order < 0 ? undefined : next![1],
    }
    if (order <= 0) old = olds.next().value
    if (order >= 0) next = nexts.next().value
  }
}

type Entry = readonly [TreeKey, unknown]

function inOrder(rows: AnyRows): Iterator<Entry, undefined> {
  if (isTable(rows)) return rows.entries() as Iterator<Entry, undefined>
  const entries = Array.from(rows, ([key, row]): Entry => [toKey(key), row])
  return entries.sort((a, b) => compareKeys(a[0], b[0])).values()
}
