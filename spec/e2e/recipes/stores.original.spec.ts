// @module-tag search
// Gives the same calls to each store and to the library's own one in memory.
import { promisify } from 'node:util'
import { MemoryStore as MemoryLimits, type Options, type Store } from 'express-rate-limit'
import session, { type SessionData } from 'express-session'
import fc from 'fast-check'
import { Keyv } from 'keyv'
import cron, { type TaskOptions } from 'node-cron'
import { asyncScheduler } from 'rxjs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { combine, partsOf, raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { cronCoordinator } from '../../../examples/recipes/cronCoordinator.ts'
import { expiring, type Expiring } from '../../../examples/recipes/expiring.ts'
import { keyvStore } from '../../../examples/recipes/keyvStore.ts'
import { limitStore } from '../../../examples/recipes/limitStore.ts'
import { SessionStore } from '../../../examples/recipes/sessionStore.ts'
import { anyOf, callsOn, declaredMethods, expectWhole, methodsOf } from './originals.ts'
import { runs, values, type Call } from './originals.ts'
import { oneServer } from './support.ts'

const keys = fc.constantFrom('a', 'a:b', '', '__proto__', '😀')
const nothing = fc.constant(undefined)

/** Each subject is a pair of stores, as two replicas or two users of one table have them. */
async function compare<S>(
  calls: fc.Arbitrary<Call<S>>,
  ours: (rows: Expiring) => readonly [S, S],
  originals: () => readonly [S, S],
): Promise<void> {
  const { rows, pass } = await oneServer()
  const wait = fc.constantFrom(0, 0, 0, 0, 1000, 1000, 3000)
  const steps = fc.array(fc.tuple(wait, fc.constantFrom(0, 0, 0, 1), calls), {
    maxLength: 60,
    size: 'max',
  })
  const property = fc.asyncProperty(steps, async (steps) => {
    await rows.apply({ type: 'clear', prefix: [] })
    const [actual, expected] = [ours(rows), originals()]
    for (const [ms, which, { name, run }] of steps) {
      pass(ms)
      expect(await run(actual[which]), name).toEqual(await run(expected[which]))
    }
  })
  await fc.assert(property, runs(30))
}

const onSessions = callsOn<session.Store>()
const ids = fc.constantFrom('a', '__proto__', '😀')
/** A tenth of each `maxAge` is shorter than a wait, so each touch after a wait renews. */
const cookies = fc.record({
  maxAge: fc.constantFrom(null, -1000, 2000, 5000),
  path: fc.constantFrom('/', '/', '/shop'),
})
const sessions = fc.record({ cookie: cookies, user: values })
const Cookie = session.Cookie as new (options: object) => session.Cookie
const withCookie = <T extends { cookie: object }>(data: T) =>
  ({ ...data, cookie: new Cookie(data.cookie) }) as unknown as SessionData
const asJson = (data: unknown): unknown => JSON.parse(JSON.stringify(data ?? null))
const get = async (store: session.Store, id: string) =>
  asJson(await promisify(store.get.bind(store))(id))
const load = (store: session.Store, id: string) => promisify(store.load.bind(store))(id)
const requestOf = (id: string) => ({ sessionID: id }) as never

const SESSIONS = {
  get: onSessions(ids, get),
  set: onSessions(fc.tuple(ids, sessions), async (store, [id, data]) => {
    await promisify(store.set.bind(store))(id, withCookie(data))
  }),
  touch: onSessions(fc.tuple(ids, sessions), async (store, [id, data]) => {
    await promisify(store.touch!.bind(store))(id, withCookie(data))
    return get(store, id)
  }),
  destroy: onSessions(
    ids,
    async (store, id) => void (await promisify(store.destroy.bind(store))(id)),
  ),
  load: onSessions(ids, async (store, id) => asJson(await load(store, id))),
  regenerate: onSessions(ids, async (store, id) => {
    await promisify(store.regenerate.bind(Object.assign(store, { generate() {} })))(requestOf(id))
  }),
  // A request changes its session, and saves it without a renewal.
  createSession: onSessions(fc.tuple(ids, values), async (store, [id, user]) => {
    const data = (await get(store, id)) as SessionData | null
    if (!data) return
    const loaded = Object.assign(store.createSession(requestOf(id), data), { user })
    await promisify(store.set.bind(store))(id, loaded)
    return get(store, id)
  }),
}

it("the session store answers as express-session's MemoryStore does", async () => {
  const methods = [session.Store, session.MemoryStore].flatMap(methodsOf)
  expectWhole('express-session', methods, Object.keys(SESSIONS))
  await compare(
    anyOf(SESSIONS),
    (rows) => [new SessionStore(rows), new SessionStore(rows)],
    (store = new session.MemoryStore()) => [store, store],
  )
})

const onKeyv = callsOn<Keyv>()
const someKeys = fc.uniqueArray(keys, { maxLength: 3 })
/** No `ttl` ends exactly at a call: there Keyv's own `get` and `has` disagree. */
const entries = fc.record({
  key: keys,
  value: values,
  ttl: fc.constantFrom(undefined, 0, -1, 1500, 4500),
})
/** A `Map` says that it has deleted an expired key, unless a read has removed that key. */
const afterRead = async (keyv: Keyv, names: string[], work: () => Promise<boolean>) => {
  for (const name of names) await keyv.get(name)
  return work()
}

const KEYV = {
  set: onKeyv(entries, (keyv, { key, value, ttl }) => keyv.set(key, value, ttl)),
  setMany: onKeyv(fc.array(entries, { maxLength: 3 }), (keyv, all) => keyv.setMany(all as never)),
  get: onKeyv(keys, (keyv, key) => keyv.get(key)),
  getRaw: onKeyv(keys, (keyv, key) => keyv.getRaw(key)),
  getMany: onKeyv(someKeys, (keyv, names) => keyv.getMany(names)),
  getManyRaw: onKeyv(someKeys, (keyv, names) => keyv.getManyRaw(names)),
  has: onKeyv(keys, (keyv, key) => keyv.has(key)),
  hasMany: onKeyv(someKeys, (keyv, names) => keyv.hasMany(names)),
  delete: onKeyv(keys, (keyv, key) => afterRead(keyv, [key], () => keyv.delete(key))),
  deleteMany: onKeyv(someKeys, (keyv, all) => afterRead(keyv, all, () => keyv.deleteMany(all))),
  clear: onKeyv(nothing, (keyv) => keyv.clear()),
  disconnect: onKeyv(nothing, (keyv) => keyv.disconnect()),
}

it.each([{}, { ttl: 2500, useKeyPrefix: false }])(
  "the store for Keyv answers as Keyv's Map does, with the options %o",
  async (options) => {
    expectWhole(
      'Keyv',
      declaredMethods('keyv/dist/index.d.ts', 'KeyvStoreAdapter'),
      Object.keys(KEYV),
    )
    const pair = (store: () => unknown) => {
      const keyv = (namespace: string) =>
        new Keyv({ ...options, store: store(), namespace, throwOnErrors: true })
      return [keyv('one'), keyv('one more')] as const
    }
    await compare(
      anyOf(KEYV),
      (rows) => pair(() => keyvStore(rows)),
      () => pair(() => new Map()),
    )
  },
)

const onLimits = callsOn<Store>()
const clients = fc.constantFrom('127.0.0.1', '::/56', '')
const LIMITS = {
  increment: onLimits(clients, (store, key) => store.increment(key)),
  'increment twice': onLimits(clients, (store, key) =>
    Promise.all([store.increment(key), store.increment(key)]),
  ),
  decrement: onLimits(clients, async (store, key) => {
    await store.decrement(key)
    // The page lists this difference: a window ends when its count is back at 0.
    if (store instanceof MemoryLimits && !(await store.get(key))?.totalHits)
      await store.resetKey(key)
  }),
  get: onLimits(clients, (store, key) => store.get!(key)),
  resetKey: onLimits(clients, (store, key) => store.resetKey(key)),
  resetAll: onLimits(nothing, (store) => store.resetAll!()),
}

it("the store for limits answers as express-rate-limit's MemoryStore does", async () => {
  const methods = declaredMethods('express-rate-limit/dist/index.d.ts', 'Store')
  expectWhole('express-rate-limit', methods, ['init', ...Object.keys(LIMITS)])
  // MemoryStore sweeps on a timer, which must not run ahead of the clock that `compare` moves.
  vi.useFakeTimers({ toFake: ['setInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  const start = (store: Store) => (void store.init!({ windowMs: 5000 } as Options), store)
  await compare(
    anyOf(LIMITS),
    (rows) => [start(limitStore(rows, 'login')), start(limitStore(rows, 'login2'))],
    () => [start(new MemoryLimits()), start(new MemoryLimits())],
  )
})

it("replicas with the coordinator run the firings that node-cron's own choice of one runs", async () => {
  const methods = declaredMethods('node-cron/dist/node-cron.d.ts', 'RunCoordinator')
  expectWhole('node-cron', methods, ['shouldRun'])
  vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'], now: 0 })
  vi.stubEnv('NODE_CRON_RUN', 'true')
  onTestFinished(() => void vi.useRealTimers().unstubAllEnvs())
  const machine = combine({ expiring })
  // The node keeps the real time, because `setInterval` and `performance` are not faked.
  const schedule = asyncScheduler.schedule.bind(asyncScheduler)
  const scheduler = { now: () => performance.now(), schedule }
  const node = raft({
    id: 'a',
    machine,
    strict: true,
    now: () => Date.now(),
    scheduler,
    storage: memory(),
  })
  node.connect()
  onTestFinished(() => node.stop())
  await node.ready()
  const rows = partsOf(node, machine).expiring
  let count = 0
  const jobs = fc.uniqueArray(
    fc.record({
      name: fc.constantFrom('report', 'report:1', ''.padEnd(300, 'x')),
      expression: fc.constantFrom('* * * * * *', '*/2 * * * * *', '1-30/3 * * * * *'),
      timezone: fc.constantFrom('UTC', 'Asia/Kathmandu'),
      distributedLease: fc.constantFrom(1, 30_000, 7_200_000),
      replicas: fc.integer({ min: 1, max: 3 }),
    }),
    { selector: ({ name }) => name, minLength: 1 },
  )
  const property = fc.asyncProperty(jobs, async (jobs) => {
    const [actual, expected] = [[], []] as [string[], string[]]
    const tasks = jobs.flatMap(({ expression, replicas, ...job }) => {
      const schedule = (firings: string[], options: TaskOptions) =>
        cron.schedule(expression, ({ date }) => firings.push(`${job.name} ${date.toJSON()}`), {
          ...job,
          ...options,
          distributed: true,
        })
      const ours = () => schedule(actual, { runCoordinator: cronCoordinator(rows) })
      return [schedule(expected, {}), ...Array.from({ length: replicas }, ours)]
    })
    for (let second = 0; second < 6; second++) {
      await vi.advanceTimersByTimeAsync(1000)
      await rows.apply({ type: 'delete', key: ['after all claims'] })
    }
    await vi.advanceTimersByTimeAsync(0)
    for (const task of tasks) await task.destroy()
    expect(actual.sort()).toEqual(expected.sort())
    count += expected.length
  })
  await fc.assert(property, runs(5))
  expect(count).toBeGreaterThan(0)
})
