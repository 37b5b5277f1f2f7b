import { BehaviorSubject, of, queueScheduler, startWith, VirtualTimeScheduler } from 'rxjs'
import type { Observable, SchedulerLike } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { pageOf, rowsOf, Table, type Key, type Page, type Rows } from 'rxraft/table'
import { expect, expectTypeOf, it } from 'vitest'
import { TableLoader } from '../../../lib/table/table.ts'

type Order = { shop: string; user: number; at: number }
type Orders = Table<Key, Order>
type Select = (table: Orders, user: number) => IterableIterator<[Key, Order]>

const empty: Orders = Table.empty({ indexes: ['user', ['user', 'at'], ['shop', 'user', 'at']] })
const order = (user: number, at = 0): Order => ({ shop: 'one', user, at })
const ofUser = (table: Orders, user = 1) => table.by('user', user, { limit: 10 })

function keysOf(page$: Observable<Page<unknown, unknown>>): string[] {
  const seen: string[] = []
  page$.subscribe({
    next: ({ rows }) => seen.push(rows.map(([key]) => key).join()),
    error: (error: unknown) => seen.push(String(error)),
  })
  return seen
}

function thousandUsers(select: Select, scheduler?: SchedulerLike) {
  const tables$ = new BehaviorSubject<ReadonlyMap<Key, Order>>(empty)
  const rows = rowsOf(tables$, scheduler)
  const [read, emitted]: [number[], number[]] = [[], []]
  const subscriptions = Array.from({ length: 1000 }, (_, user) =>
    rows
      .page((table) => (read.push(user), select(table, user)))
      .subscribe(() => emitted.push(user)),
  )
  expect([read.splice(0).length, emitted.splice(0).length]).toEqual([1000, 1000])
  return { tables$, read, emitted, subscriptions }
}

it.each<[string, Select]>([
  ['an index', ofUser],
  ['a compound index', (t, user) => t.rangeBy(['user', 'at'], { prefix: [user], reverse: true })],
  ['a second field', (t, user) => t.rangeBy(['shop', 'user', 'at'], { prefix: ['one', user] })],
  ['a prefix of keys', (t, user) => t.range({ prefix: [user] })],
])('a change reads one page of 1,000 that differ by %s', (_, select) => {
  const { tables$, read, emitted } = thousandUsers(select)
  tables$.next(empty.with([7, 'a'], order(7)))
  expect([read, emitted]).toEqual([[7], [7]])
})

it('a row that moves reads two pages, and none that has no subscriber', () => {
  const { tables$, read, subscriptions } = thousandUsers(ofUser)
  subscriptions[9]!.unsubscribe()
  for (const user of [7, 8, 9]) tables$.next(empty.with('a', order(user)))
  expect(read).toEqual([7, 7, 8, 8])
})

it.each(['continues', 'completes', 'loses its subscribers'])(
  'a replaced table is read in slices, and its source %s',
  (then) => {
    const scheduler = new VirtualTimeScheduler()
    const { tables$, read, emitted, subscriptions } = thousandUsers(ofUser, scheduler)
    tables$.next(new Map([['a', order(999)]]))
    expect(read.length).toBeLessThan(300)
    if (then === 'continues') scheduler.flush()
    else if (then === 'completes') tables$.complete()
    else for (const subscription of subscriptions) subscription.unsubscribe()
    expect(emitted).toEqual(then === 'loses its subscribers' ? [] : [999])
    expect([scheduler.actions.length, tables$.observed]).toEqual([0, then === 'continues'])
  },
)

it('pages stay live after slices on a scheduler that does not wait', () => {
  const { tables$, emitted } = thousandUsers(ofUser, queueScheduler)
  tables$.next(new Map([['a', order(999)]]))
  tables$.next(empty)
  expect(emitted).toEqual([999, 999])
})

it.each(['|', '#'])(
  'a page comes at once, does not repeat, and ends with %s as its source',
  (end) => {
    new TestScheduler((a, b) => expect(a).toEqual(b)).run(({ hot, expectObservable }) => {
      const a = empty.with('a', order(1))
      const page$ = rowsOf(hot(`-a-b-c-${end}`, { a, b: a.with('a', order(1)), c: empty })).page(
        ofUser,
      )
      const pages = { a: pageOf(ofUser(a)), c: { rows: [], cursor: null } }
      expectObservable(page$).toBe(`-a---c-${end}`, pages)
      expectObservable(page$, '--^').toBe(`--a--c-${end}`, pages)
    })
  },
)

it('a page continues through the upgrade from no rows and a Map, whose rows it does not freeze', () => {
  const [row, table] = [order(1), empty.with('b', order(1))]
  const rows = rowsOf<Key, Order>(
    of(new Map([['a', row]]), undefined, table).pipe(startWith(undefined)),
  )
  expect([keysOf(rows.page(ofUser)), Object.isFrozen(row)]).toEqual([['a', '', 'b'], false])
})

it('a page follows a table inside a row', () => {
  const shops = Table.from([['one', empty]])
  const rows = rowsOf(of(shops, shops.with('one', empty.with('a', order(1)))))
  expect(keysOf(rows.page((table) => ofUser(table.get('one')!)))).toEqual(['', 'a'])
})

it('a subscriber that empties its page still learns that the rows are gone', () => {
  const sizes: number[] = []
  rowsOf(of(empty.with('a', order(1)), empty))
    .page(ofUser)
    .subscribe(({ rows }) => sizes.push(rows.splice(0).length))
  expect(sizes).toEqual([1, 0])
})

it('a row that a late index cannot take fails only the pages of that index', () => {
  const tables$ = new BehaviorSubject(new TableLoader([]).finish() as unknown as Orders)
  const rows = rowsOf(tables$)
  const seen = [keysOf(rows.page(ofUser)), keysOf(rows.page((table) => table.range()))]
  tables$.next(tables$.value.with('a', order(NaN)))
  expect(seen).toEqual([
    ['', expect.stringContaining('"user" of a row is NaN')],
    ['', 'a'],
  ])
})

it('page takes only a function that returns a range, and keeps the types of the table', () => {
  const rows = rowsOf(of(Table.empty<string, Order>()))
  expect(() => rows.page({ limit: 1 } as never)).toThrow('page got an object: expected a function')
  expect(keysOf(rows.page(() => [] as never))[0]).toContain('expected what range, by or rangeBy')
  expectTypeOf(rows.page((table) => table.by('user', 1))).toEqualTypeOf<
    Observable<Page<string, Order>>
  >()
  // Released programs may widen the rows.
  expectTypeOf(rows).toExtend<Rows<string, { user: number }>>()
  expectTypeOf(rows).toExtend<Rows<Key, unknown>>()
  expectTypeOf(rows).toExtend<Rows<unknown, unknown>>()
})
