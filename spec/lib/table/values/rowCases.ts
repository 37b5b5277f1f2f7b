import assert from 'node:assert/strict'
import { BehaviorSubject, NEVER, of, startWith, Subject, VirtualTimeScheduler } from 'rxjs'
import type { Observable } from 'rxjs'
import { rowsOf, Table, type RowChange } from '../../../../lib/table/index.ts'
import { collect, countReads, eachOf, numbered, type Cases, type Numbered } from './support.ts'

type Changes = Observable<RowChange<number, { readonly n: number }>>

/** Builds a copy of the table, and keeps each change that does not fit it: a gap or a duplicate. */
function mirror(changes$: Changes) {
  const own = { rows: new Map<number, unknown>(), misfits: [] as unknown[], isComplete: false }
  changes$.subscribe({
    next({ key, before, after }) {
      if ((own.rows.get(key) as typeof before)?.n !== before?.n) own.misfits.push(key)
      if (after === undefined) own.rows.delete(key)
      else own.rows.set(key, after)
    },
    complete: () => (own.isComplete = true),
  })
  return own
}

interface Scene {
  readonly tables$: BehaviorSubject<Numbered>
  readonly changes$: Changes
  readonly join: () => void
  readonly flush: () => void
  /** Changes one row, and adds another. */
  readonly write: () => void
}

/** More than two slices. */
const LARGE = 9_000

const MOMENTS: Record<string, (scene: Scene) => void> = {
  'comes first': ({ join }) => join(),
  'comes late'({ join, write, flush }) {
    for (const step of [join, flush, write, join]) step()
  },
  'comes while another gets the present rows'({ join, write }) {
    for (const step of [join, write, join, write]) step()
  },
  'comes during a sliced comparison'({ tables$, join, write, flush }) {
    for (const step of [join, flush]) step()
    tables$.next(numbered(3 * LARGE).with(8_000, { n: -1 }))
    for (const step of [join, write]) step()
  },
  'comes from within another'({ changes$, join, write, flush }) {
    let isArmed = false
    changes$.subscribe(() => isArmed && ((isArmed = false), join(), write()))
    flush()
    isArmed = true
    write()
  },
  'sees a table that another causes'({ changes$, join, write }) {
    let left = 3
    changes$.subscribe(() => left-- > 0 && write())
    join()
  },
}

const WAYS = {
  all$: (tables$: Observable<Numbered>, scheduler: VirtualTimeScheduler) =>
    rowsOf(tables$, scheduler).all$,
  'changes$ after startWith': (tables$: Observable<Numbered>, scheduler: VirtualTimeScheduler) =>
    rowsOf(tables$.pipe(startWith(undefined)), scheduler).changes$,
}

const presentRows = (way: keyof typeof WAYS, size: number): Cases =>
  eachOf(MOMENTS, `${way} gives all ${size} rows to a subscriber that %s`, (play) => {
    for (const endsEarly of [false, true]) {
      const [tables$, scheduler] = [new BehaviorSubject(numbered(size)), new VirtualTimeScheduler()]
      const changes$ = WAYS[way](tables$, scheduler)
      const mirrors: ReturnType<typeof mirror>[] = []
      const flush = () => scheduler.flush()
      const write = (n = tables$.value.size) =>
        tables$.next(tables$.value.with(0, { n }).with(n, { n }))
      play({ tables$, changes$, flush, write, join: () => mirrors.push(mirror(changes$)) })
      if (!endsEarly) flush()
      write()
      tables$.complete()
      flush()
      assert.notEqual(mirrors.length, 0)
      for (const { rows, misfits, isComplete } of mirrors) {
        assert.deepEqual([misfits, isComplete, rows.size], [[], true, tables$.value.size])
        assert.ok(
          [...tables$.value].every(([key, { n }]) => (rows.get(key) as { n: number }).n === n),
        )
      }
    }
  })

const one = numbered(1)

const FIRST_ROWS: Record<string, [Observable<Numbered | undefined>, unknown[]]> = {
  'a table after startWith': [new BehaviorSubject(one).pipe(startWith(undefined)), [{ n: 0 }]],
  'a state without the table': [new BehaviorSubject(undefined), [undefined]],
  'a source that ends without a table': [of(undefined), [undefined]],
  'a table that goes': [of(one, undefined), [{ n: 0 }, undefined]],
  'an empty table': [of(Table.empty<number, { n: number }>(), one), [undefined, { n: 0 }]],
  'a silent source': [NEVER, []],
}

export const rowCases: Cases = {
  ...presentRows('all$', 3),
  ...presentRows('all$', LARGE),
  ...presentRows('changes$ after startWith', 3),
  ...presentRows('changes$ after startWith', LARGE),

  ...eachOf(FIRST_ROWS, 'row begins rightly with %s', ([tables$, expected]) =>
    assert.deepEqual(collect(rowsOf(tables$).row(0)), expected),
  ),

  'all$ begins with the table that only a row has seen'() {
    const tables$ = new Subject<Numbered>()
    const rows = rowsOf(tables$)
    rows.row(0).subscribe()
    tables$.next(one)
    const { rows: copy, misfits } = mirror(rows.all$)
    assert.equal(copy.size, 1)
    for (const size of [2, 3]) tables$.next(numbered(size))
    assert.deepEqual([copy.size, misfits], [3, []])
  },

  'all$ gives many present rows in slices'() {
    const seen = collect(rowsOf(of(numbered(LARGE)), new VirtualTimeScheduler()).all$)
    assert.equal(seen.length, 4096)
  },

  'all$ passes on an error while it gives the present rows'() {
    const [tables$, error] = [new BehaviorSubject(numbered(LARGE)), new Error()]
    const seen = collect(rowsOf(tables$, new VirtualTimeScheduler()).all$)
    tables$.error(error)
    assert.equal(seen.at(-1), error)
  },

  'subscribers of all$ share one comparison'() {
    const tables$ = new Subject<Numbered>()
    const { all$ } = rowsOf(tables$)
    for (let i = 0; i < 10; i++) all$.subscribe()
    tables$.next(numbered(100))
    const copy = numbered(100)
    const reads = countReads(copy)
    tables$.next(copy)
    const next = copy.with(5, { n: -1 })
    reads.count = 0
    tables$.next(next)
    assert.equal(reads.count, 1)
  },

  'changes$ gives a late subscriber no present rows after the upgrade that brings the table'() {
    const tables$ = new BehaviorSubject<Numbered | undefined>(undefined)
    const { changes$ } = rowsOf(tables$)
    const early = collect(changes$)
    tables$.next(one)
    assert.deepEqual([early.length, collect(changes$)], [1, []])
  },
}
