// @module-tag search
import { isDeepStrictEqual } from 'node:util'
import { BehaviorSubject, Subscription, VirtualTimeScheduler } from 'rxjs'
import { pageOf, rowsOf, Table, type Key } from 'rxraft/table'
import { seeded } from 'rxraft/testing'
import { expect } from 'vitest'
import { itSampled } from '../../support/releaseTier.ts'

type Row = { user: Key | null; at: number; note: number }
type Rows = Table<Key, Row>
type Source = ReadonlyMap<Key, Row>
type Options = { reverse: boolean; limit: number | undefined; after?: string | null }
type Select = (table: Rows) => IterableIterator<[Key, Row]>

const indexes = ['user', 'at', ['user', 'at']] as const
const USERS: readonly Key[] = ['a', 'ab', '1', 1, Infinity, -Infinity, ['a'], ['a', 1], []]
const KEYS: readonly Key[] = [0, 1, 2, 3, 4, 5, 6, 7].flatMap((n) => [n, `k${n}`, ['a', n], [n]])

const shapesOf = (user: Key, other: Key, at: number, options: Options): Select[] => [
  (t) => t.range(options),
  (t) => t.range({ ...options, prefix: ['a'] }),
  (t) => t.range({ ...options, gte: at, lte: [at] }),
  (t) => t.by('user', user, options),
  (t) => t.by('user', user, { ...options, prefix: ['a'] }),
  (t) => t.by(['user', 'at'], [user, at], options),
  (t) => t.rangeBy('at', { ...options, gt: at }),
  (t) => t.rangeBy('user', { ...options, prefix: 'a' }),
  (t) => t.rangeBy('user', { ...options, prefix: ['a'] }),
  (t) => t.rangeBy('user', { ...options, gte: user, lte: other }),
  (t) => t.rangeBy(['user', 'at'], { ...options, prefix: [user] }),
  (t) => t.rangeBy(['user', 'at'], { ...options, gt: [user, at], lte: [other] }),
  (t) => t.by('user', t.get(at)?.user ?? user, options),
  // Throws whenever the limit is 0.
  (t) => t.by('user', user, { ...options, limit: t.size % 8 }),
]

function freshRead(select: Select, table: Rows) {
  try {
    return pageOf(select(table))
  } catch (error) {
    return String(error)
  }
}

const seeds = [1, 2, 3].map((n) => n + 3 * Number(process.env['SEED'] ?? 0))

itSampled(seeds, 3)('each live page equals a fresh read, with seed %i', (seed) => {
  const random = seeded(seed)
  const below = (n: number) => Math.floor(random() * n)
  const pick = <T>(items: readonly T[]) => items[below(items.length)]!
  const scheduler = new VirtualTimeScheduler()
  const tables$ = new BehaviorSubject(Table.empty<Key, Row>({ indexes }))
  const states$ = new BehaviorSubject<Source>(tables$.value)
  tables$.subscribe((table) => states$.next(below(20) === 0 ? new Map(table) : table))
  const rows = rowsOf(states$, scheduler)
  const watchers = new Set<{ select: Select; subscription: Subscription; last?: unknown }>()
  const violations: string[] = []
  const counts = { pages: 0, errors: 0, cursors: 0, nested: 0, pauses: 0 }
  let nestedLeft = 0

  function write(count = 1): void {
    let table = tables$.value
    for (let i = 0; i < count; i++) {
      const row = { user: pick([...USERS, null]), at: below(3), note: below(2) }
      table = below(4) === 0 ? table.without(pick(KEYS)) : table.with(pick(KEYS), row)
    }
    tables$.next(table)
  }

  const restore = () =>
    tables$.next(Table.from(structuredClone([...tables$.value]).slice(below(3)), { indexes }))
  const unsubscribe = () => pick([...watchers]).subscription.unsubscribe()

  function subscribe(): void {
    const options: Options = { reverse: below(2) === 0, limit: pick([1, 2, 5, undefined]) }
    const select = pick(shapesOf(pick(USERS), pick(USERS), below(3), options))
    const first = freshRead(select, tables$.value)
    if (typeof first !== 'string' && below(2) === 0) options.after = first.cursor
    if (options.after) counts.cursors++
    const watcher = { select, subscription: new Subscription(), last: undefined as unknown }
    watchers.add(watcher)
    watcher.subscription.add(() => watchers.delete(watcher))
    const see = (value: unknown): void => {
      if (!isDeepStrictEqual(value, freshRead(select, tables$.value)))
        violations.push(`wrong: ${String(select)}`)
      if (isDeepStrictEqual(value, watcher.last)) violations.push(`repeated: ${String(select)}`)
      if (below(10) === 0 && nestedLeft-- > 0) {
        counts.nested++
        pick([write, subscribe, unsubscribe, () => watcher.subscription.unsubscribe()])()
      }
      watcher.last = value
    }
    const next = (page: unknown) => (counts.pages++, see(page))
    const error = (cause: unknown) => {
      counts.errors++
      see(String(cause))
      watcher.subscription.unsubscribe()
    }
    watcher.subscription.add(rows.page(select).subscribe({ next, error }))
    if (watcher.last === undefined) violations.push(`no first page: ${String(select)}`)
  }

  write(60)
  for (let step = 0; step < 60; step++) {
    nestedLeft = below(4)
    while (watchers.size < 280) subscribe()
    // Once, more changes than a table remembers.
    if (step === 30) write(5000)
    else pick([write, write, write, () => write(20), restore, unsubscribe])()
    counts.pauses += scheduler.actions.length
    if (below(3) === 0) continue
    scheduler.flush()
    for (const { select, last } of watchers)
      if (!isDeepStrictEqual(last, freshRead(select, tables$.value)))
        violations.push(`stale: ${String(select)}`)
  }
  for (const { subscription } of watchers) subscription.unsubscribe()
  expect([[...new Set(violations)], states$.observed]).toEqual([[], false])
  expect(Object.entries(counts).filter(([, count]) => count === 0)).toEqual([])
})
