import { deepStrictEqual } from 'node:assert'
import { BehaviorSubject, firstValueFrom, of, startWith, Subject } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { rowsOf, Table } from 'rxraft/table'
import { expect, it, vi } from 'vitest'

const marbles = (run: Parameters<TestScheduler['run']>[0]) =>
  new TestScheduler(deepStrictEqual).run(run)

const a = Table.from<string, { owner: string }>([['1A', { owner: 'ada' }]])
const b = a.with('1B', { owner: 'bob' })
const c = b.with('1A', { owner: 'eve' }).without('1B')
/** As after a snapshot: the same rows, and no shared object. */
const d = Table.from(structuredClone([...c]))
const tables = { a, b, c, d }
const rows = { a: { owner: 'ada' }, b: { owner: 'bob' }, e: { owner: 'eve' }, u: undefined }

const numbered = (length: number, row = (i: number) => ({ n: i })) =>
  Table.from(Array.from({ length }, (_, i) => [i, row(i)]))

it('emits a row at once and then its changes, with one subscription to the tables', () => {
  marbles(({ hot, expectObservable, expectSubscriptions }) => {
    const tables$ = hot('-a-b-c-d-|', tables)
    const seats = rowsOf(tables$)
    expectObservable(seats.row('1A')).toBe('-a---e---|', rows)
    expectObservable(seats.row('1B'), '--^').toBe('--ub-u---|', rows)
    expectObservable(seats.row('1A'), '----^-!').toBe('----ae', rows)
    expectSubscriptions(tables$.subscriptions).toBe('^--------!')
  })
})

it('emits each changed row in the order of the keys, and no row that is only a copy', () => {
  marbles(({ hot, expectObservable }) => {
    expectObservable(rowsOf(hot('-a-b-c----d-#', tables)).changes$).toBe('---x-(yz)---#', {
      x: { key: '1B', before: undefined, after: rows.b },
      y: { key: '1A', before: rows.a, after: rows.e },
      z: { key: '1B', before: rows.b, after: undefined },
    })
  })
})

it('forgets its table when the last subscriber leaves', () => {
  marbles(({ hot, expectObservable }) => {
    const seats = rowsOf(hot('-a---c-#', tables))
    expectObservable(seats.row('1A'), '^-!').toBe('-a', rows)
    expectObservable(seats.row('1A'), '---^').toBe('-----e-#', rows)
  })
})

it('takes `undefined` and a Map before the upgrade that brings the table', () => {
  marbles(({ hot, expectObservable }) => {
    const seats = rowsOf(hot('-m-a-b', { ...tables, m: new Map(a) }).pipe(startWith(undefined)))
    expectObservable(seats.row('1A')).toBe('ua', rows)
    expectObservable(seats.changes$).toBe('-x---y', {
      x: { key: '1A', before: undefined, after: rows.a },
      y: { key: '1B', before: undefined, after: rows.b },
    })
  })
})

it('compares large tables that share nothing in slices, and then goes on with the latest', () => {
  const [old, copy] = [numbered(9_000), numbered(9_000).without(8_999)]
  const seen: unknown[] = []
  const scheduler = new TestScheduler(deepStrictEqual)
  rowsOf(of(old, copy, copy.without(1), copy.without(2)), scheduler).changes$.subscribe({
    next: ({ key }) => seen.push(key),
    complete: () => seen.push('end'),
  })
  expect(seen).toEqual([])
  scheduler.flush()
  expect(seen).toEqual([8_999, 2, 'end'])
})

it('finds the changes between two tables of which neither was made from the other', () => {
  const base = numbered(100)
  const keys: number[] = []
  rowsOf(of(base.without(5).without(7), base.without(90).without(7))).changes$.subscribe(
    ({ key }) => keys.push(key),
  )
  expect(keys).toEqual([5, 90])
})

it('reads one row for a change, however many other rows have subscribers', () => {
  const table = numbered(10_000)
  const tables$ = new BehaviorSubject(table)
  const streams = rowsOf(tables$)
  const seen: unknown[] = []
  for (const key of table.keys()) streams.row(key).subscribe((row) => seen.push(row))
  expect(seen.splice(0)).toHaveLength(10_000)
  const next = table.with(77, { n: -1 })
  const get = vi.spyOn(next, 'get')
  tables$.next(next)
  expect([seen, get.mock.calls]).toEqual([[{ n: -1 }], [[77]]])
})

it('stays right if a subscriber causes the next table', () => {
  const tables$ = new Subject<typeof a>()
  const seats = rowsOf(tables$)
  const seen: unknown[] = []
  seats.row('1A').subscribe((row) => row?.owner === 'ada' && tables$.next(c))
  seats.row('1B').subscribe((row) => seen.push(row))
  tables$.next(b)
  expect(seen).toEqual([undefined])
})

it('names a source without tables, and a wrong key', async () => {
  const wrong = rowsOf(of({ seats: a }) as never)
  await expect(firstValueFrom(wrong.row(1))).rejects.toThrow(
    'rowsOf got an object: expected a table',
  )
  expect(() => wrong.row(NaN)).toThrow('the key of a table is NaN')
})
