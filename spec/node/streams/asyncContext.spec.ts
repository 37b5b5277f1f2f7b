import { AsyncLocalStorage } from 'node:async_hooks'
import { defer, firstValueFrom, lastValueFrom, of, Subject, take, tap, type Observable } from 'rxjs'
import { combine, raft } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { rowsOf, Table } from 'rxraft/table'
import { expect, it, onTestFinished } from 'vitest'
import { temporaryPath } from '../../adapters/machine/support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { account } from './support.ts'

/** Notes in which contexts the callbacks of each name run. Each name subscribes in a context of its own. */
function witness() {
  const tenant = new AsyncLocalStorage<string>()
  onTestFinished(() => tenant.disable())
  const seen = new Set<string>()
  const strangers = new Set<string>()
  const note = (name: string) => (): void => {
    const store = tenant.getStore()
    seen.add(name)
    if (store !== name && store !== 'start') strangers.add(`${name} as ${store}`)
  }
  const watch = (name: string, create: (note: () => void) => Observable<unknown>): void => {
    const observer = { next: note(name), error: note(name), complete: note(name) }
    tenant.run(name, () => create(note(name)).subscribe(observer))
  }
  return { tenant, seen, strangers, note, watch }
}

it("no handler or subscriber of a reducer runs in another caller's context", async () => {
  const { tenant, seen, strangers, note, watch } = witness()
  const seats = {
    initial: Table.empty<string, number>(),
    apply: (table: Table<string, number>, key: string) => (
      note('apply')(),
      [table.with(key, 1), null] as const
    ),
    query: (table: Table<string, number>) => table.size,
  }
  const machine = combine({ seats, ...coordination }, { main: 'seats' })
  const node = raft({ id: 'a', machine, log: false, storage: memory() })
  tenant.run('start', () => node.connect())
  await node.ready()
  const rows = rowsOf(node.select((state) => state.seats))
  const released$ = new Subject<void>()
  const gate = (note: () => void) => () => defer(() => (note(), released$.pipe(take(1))))
  const { queue, schedule } = coordinate(node)
  for (const n of [1, 2]) {
    watch(`select ${n}`, () => node.state$)
    watch(`liveQuery ${n}`, () => node.liveQuery(undefined))
    watch(`row ${n}`, () => rows.row('bob'))
    watch(`changes ${n}`, () => rows.changes$)
    watch(`commits ${n}`, () => node.commits$)
    watch(`follow ${n}`, (note) => node.follow().run(gate(note)))
    watch(`consume ${n}`, (note) => node.consume(`mailer${n}`, gate(note), { after: 0 }))
    watch(`worker ${n}`, (note) => queue(`q${n}`).work(note))
    watch(`schedule ${n}`, (note) => schedule(`s${n}`, '* * * * * *').pipe(tap(note)))
    tenant.run(`task ${n}`, () => node.onStop(note(`task ${n}`)))
  }
  for (const name of ['ada', 'bob']) {
    await tenant.run(name, async () => {
      await Promise.all([node.apply(name), queue('q1').add(name), queue('q2').add(name)])
      released$.next()
    })
  }
  await eventually(() => seen.size === 19)
  await tenant.run('operator', () => node.stop({ timeout: 1_000 }))
  expect([seen.size, [...strangers]]).toEqual([21, []])
})

it("no reader of a database runs in another caller's context", async () => {
  const { tenant, strangers, watch } = witness()
  const database = sqlite(temporaryPath(), {
    migrations: ['create table t (n)'],
    commitDelay: 1_000,
    apply: (db, n: number) => void db.run('insert into t values (?)', n),
    query: (db, _: 'all') => db.all('select n from t'),
  })
  const machine: typeof database = Object.assign(Object.create(database) as typeof database, {
    commit: async (...rows: Parameters<typeof database.commit>) =>
      database.commit(...(await Promise.resolve(rows))),
    query: async (query: 'all') => database.query!(await Promise.resolve(query)),
  })
  const node = raft({ id: 'a', machine, storage: memory(), log: false })
  tenant.run('start', () => node.connect())
  await node.ready()
  for (const n of [1, 2]) watch(`liveQuery ${n}`, () => node.liveQuery('all'))
  await tenant.run('eve', () => node.apply(1))
  await node.apply(2)
  for (const n of [1, 2]) {
    watch(`query ${n}`, () => node.query('all', { consistency: 'stale' }))
    watch(`follow ${n}`, () => node.follow({ query: 'all' }))
  }
  await firstValueFrom(node.follow({ query: 'all' }))
  await node.stop()
  expect([...strangers]).toEqual([])
})

it("a call that times out does so in no other caller's context", async () => {
  const { tenant, strangers, watch } = witness()
  const node = raft({ id: 'a', machine: account, log: false, storage: memory() })
  tenant.run('start', () => node.connect())
  const late$ = node.query('digits', { consistency: { atLeast: 99 }, timeout: 1 })
  for (const name of ['ada', 'bob']) watch(name, () => late$)
  await lastValueFrom(late$).catch(String)
  await node.stop()
  expect([...strangers]).toEqual([])
})

it('a context that a handler enters lasts for its own work, and does not reach the next call', async () => {
  const { tenant } = witness()
  const machine = combine({ account, ...coordination }, { main: 'account' })
  const node = raft({ id: 'a', machine, log: false, storage: memory() })
  node.connect()
  await node.ready()
  const queue = coordinate(node).queue('q')
  const stores = new Set<string>()
  const enter = (name: string): void => {
    stores.add(`${name} begins as ${tenant.getStore()}`)
    tenant.enterWith('ada')
  }
  const later = (name: string) =>
    of(0).pipe(tap(() => stores.add(`${name} ends as ${tenant.getStore()}`)))
  const users = {
    follow: (handle: () => unknown) => node.follow({ after: 0 }).run(handle),
    consume: (handle: () => unknown) => node.consume('mailer', handle, { after: 0 }),
    work: (handle: () => unknown) => queue.work(handle),
  }
  for (const [name, use] of Object.entries(users)) {
    for (const handle of [() => enter(name), () => (enter(name), later(name))]) {
      for (const value of [1, 2]) await Promise.all([node.apply(value), queue.add(value)])
      const handled$: Observable<unknown> = use(handle)
      await tenant.run('start', () => lastValueFrom(handled$.pipe(take(2))))
    }
  }
  await node.stop()
  expect([...stores]).toEqual(
    Object.keys(users).flatMap((name) => [`${name} begins as start`, `${name} ends as ada`]),
  )
})
