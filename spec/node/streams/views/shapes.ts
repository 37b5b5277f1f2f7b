// A state with every kind of collection, commands that change each, and queries that read them in every way.
import { pageOf, Table } from 'rxraft/table'

type Row = { readonly u?: number; readonly n: number }

const indexes = ['u', 'n', ['u', 'n']] as const
const rebuilt = (rows: Iterable<readonly [number, Row]>) =>
  Table.from<number, Row>(rows, { indexes })

export const initial = {
  rows: rebuilt(Array.from({ length: 15 }, (_, i) => [2 * i, { u: i % 6, n: i % 9 }])),
  spare: rebuilt([]),
  users: Table.empty<[string, number], Row>(),
  settings: { deep: { x: 0 }, range: { limit: 2 } },
  byId: {} as Record<number, Row | null>,
  map: new Map<number, Row>(),
  set: new Set<number>(),
  list: [] as number[],
  any: null as unknown,
  unread: 0,
}

export type State = typeof initial

export const COMMANDS: Record<
  string,
  (s: State, k: number, n: number, u: number) => Partial<State>
> = {
  put: (s, k, n, u) => ({ rows: s.rows.with(k, u === 6 ? { n } : { u, n }) }),
  remove: (s, k) => ({ rows: s.rows.without(k) }),
  replace: (s, k) =>
    k % 2
      ? { rows: rebuilt(s.rows.without(k)) }
      : { rows: s.spare.size ? s.spare : s.rows, spare: s.rows },
  user: (s, _, n, u) => ({
    users: n > 2 ? s.users.with(['k', u], { n }) : s.users.without(['k', u]),
  }),
  deep: (s, x) => ({ settings: Object.freeze({ ...s.settings, deep: Object.freeze({ x }) }) }),
  limit: (s, _, limit) => ({ settings: { ...s.settings, range: { limit } } }),
  field(s, _, n, u) {
    const byId = { ...s.byId, [u]: n === 3 ? null : { n } }
    if (n < 3) delete byId[u]
    return { byId }
  },
  key(s, _, n, u) {
    const [map, set] = [new Map(s.map).set(u, { n }), new Set(s.set).add(u)]
    if (n < 4) for (const keys of [map, set]) keys.delete(u)
    return { map, set }
  },
  list: (s, _, n) => ({ list: [...s.list.slice(-3), n] }),
  any: (s, k, n) => ({ any: [null, { n }, new Map([['n', n]]), s.rows, 5][k % 5] }),
  unread: (_, unread) => ({ unread }),
}

const sum = (rows: State['rows']) => [...rows.values()].reduce((total, { n }) => total + n, 0)

function memoized<K extends object, V>(compute: (key: K) => V) {
  const cache = new WeakMap<K, V>()
  return (key: K) => (cache.has(key) ? cache : cache.set(key, compute(key))).get(key)
}

const [cachedSum, cachedDeep] = [memoized(sum), memoized((s: State) => s.settings.deep)]

export const QUERIES: Record<string, (s: State, k: number) => unknown> = {
  get: (s, k) => s.rows.get(k),
  has: (s, k) => s.rows.has(k),
  size: (s) => s.rows.size,
  by: (s, k) => [...s.rows.by('u', k % 6)],
  range: (s, k) => [...s.rows.range({ gt: k, lte: k + 4 })],
  top: (s, k) => [...s.rows.rangeBy('n', { reverse: true, limit: k % 4 })],
  compound: (s, k) => [...s.rows.rangeBy(['u', 'n'], { prefix: [k % 6], limit: 2 })],
  page: (s, k) => pageOf(s.rows.by('u', k % 6, { limit: 2, reverse: k > 15 })),
  nextPage: (s, gte) =>
    pageOf(s.rows.range({ gte, limit: 2, after: pageOf(s.rows.range({ gte, limit: 2 })).cursor })),
  storedRange: (s) => [...s.rows.range(s.settings.range)],
  prefix: (s) => [...s.users.range({ prefix: ['k'], limit: 2 })],
  scan: (s) => sum(s.rows),
  manyReads: (s) => Array.from({ length: 270 }, (_, i) => s.rows.get(269 - i)?.n).join(''),
  join: (s, k) => s.users.get(['k', s.rows.get(k)?.u ?? 0]),
  branch: (s, k) => (s.settings.deep.x % 2 ? s.rows.get(k) : s.byId[k % 6]),
  table: (s, k) => ({ has: s.users.has(['k', k]), table: s.users }),
  derived: (s, k) => s.rows.without(k).size,
  iterator: (s, k) => ({ rows: s.rows.by('u', k % 6, { limit: 2 }) }),
  *generator(s, k) {
    yield s.rows.get(k)
    yield s.settings.deep
  },
  returned: (s) => [s.settings.range.limit, s.settings],
  spread: (s) => ({ ...s.settings }),
  clone: (s) => structuredClone(s.settings),
  json: (s) => JSON.stringify(s.byId),
  keys: (s) => [s.byId[0], Object.keys(s.byId)],
  in: (s, k) => [s.byId[6], k % 6 in s.byId],
  own: (s, k) => [s.byId[6], Object.hasOwn(s.byId, k % 6)],
  field: (s, k) => s.byId[k % 6]?.n,
  date: (s) => new Date(s.settings.deep.x),
  map: (s, k) => s.map.get(k % 6)?.n,
  entries: (s) => [s.map.has(1), [...s.map]],
  set: (s, k) => s.set.has(k % 6),
  setSize: (s) => [s.set.has(1), s.set.size],
  list: (s, k) => s.list.filter((n) => n > k % 9),
  kind: ({ any }) =>
    Table.isTable(any) ? any.get(2) : any instanceof Map ? 'map' : (any as Row | null)?.n,
  cachedTable: (s, k) => [s.rows.has(k), cachedSum(s.rows)],
  cachedState: (s, k) => [s.rows.has(k), cachedDeep(s)],
}
