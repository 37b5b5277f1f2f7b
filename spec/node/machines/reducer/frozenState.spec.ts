// The law: nobody changes the state in place.
import v8 from 'node:v8'
import { runInThisContext } from 'node:vm'
import { firstValueFrom } from 'rxjs'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { combine, defineMachine, partsOf, raft, type Machine } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { Table } from 'rxraft/table'
import { msgpack } from '../../../../lib/codec.ts'
import { pack } from '../../../../lib/protocol/batch.ts'
import { callsSloppyWriter } from '../../../../lib/support/sloppyCode.ts'
import { createApplication } from '../../../../node/machines/reducer/application.ts'
import { Freezer, frozen } from '../../../../node/machines/reducer/freezer.ts'
import { VectorRoom } from '../../../../node/machines/reducer/vectors.ts'
import { collectGarbage } from '../../../support/memory.ts'

const stateOf = () => ({
  count: 1,
  list: [3, 1, 2],
  inner: { rows: [{ id: 1 }] },
  map: new Map([['a', { id: 1 }]]),
  set: new Set([1]),
  table: Table.from([['a', { id: 1 }]]),
  surface: Object.freeze({ below: { id: 1 } }),
})

type State = ReturnType<typeof stateOf>

const CHANGES = [
  'state.count++',
  'state.added = 1',
  'delete state.count',
  'state.list.push(4)',
  'state.list.sort()',
  'state.list[0] = 9',
  'state.list.length = 0',
  'state.inner.rows[0].id = 2',
  '({ ...state }).inner.rows.find(({ id }) => id === 1).id = 2',
  'Object.assign(state.inner, { more: 1 })',
  'state.map.set("b", {})',
  'state.map.delete("a")',
  'state.map.get("a").id = 2',
  'state.map.forEach((row) => { row.id = 2 })',
  'for (const [, row] of state.map) row.id = 2',
  'state.set.add(2)',
  'state.set.clear()',
  'state.table.get("a").id = 2',
  'for (const row of state.table.values()) row.id = 2',
  'state.surface.below.id = 2',
]

const changeOf = (text: string, mode = '"use strict";') =>
  runInThisContext(`${mode} (state) => { ${text} }`) as (state: State) => void

type Change = Machine<State, 'change' | 'renew', string, null, State>

const machineOf = (change: (state: State) => void): Change => ({
  initial: stateOf(),
  apply: (state, command) =>
    command === 'renew' ? [stateOf(), 'ok'] : (change(state), [{ ...state }, 'ok']),
  query: (state) => state,
})

function start<S, C, R, Q, A>(machine: Machine<S, C, R, Q, A>, storage = memory()) {
  const node = raft({
    id: 'a',
    machine,
    storage,
    log: false,
    heartbeat: 2,
    electionTimeout: [10, 20],
  })
  node.connect()
  onTestFinished(() => node.stop())
  return node
}

const REFUSAL = {
  code: 'command-failed',
  cause: { message: expect.stringMatching(/Return a copy/) as unknown },
}

afterEach(() => {
  vi.unstubAllEnvs()
  Reflect.deleteProperty(globalThis, Symbol.for('rxraft.hasSloppyCode'))
})

describe.each(CHANGES)('`%s`', (text) => {
  it('fails its command, in the first state and in one that a handler has made', async () => {
    vi.stubEnv('NODE_ENV', 'production')
    const node = start(machineOf(changeOf(text)))
    await expect(node.apply('change')).rejects.toMatchObject(REFUSAL)
    await node.apply('renew')
    await expect(node.apply('change')).rejects.toMatchObject(REFUSAL)
    expect(await node.read(null)).toEqual(stateOf())
  })

  it('throws for a reader, also after a restore', async () => {
    const [storage, machine] = [memory(), machineOf(() => undefined)]
    const node = start(machine, storage)
    await node.apply('renew')
    const state = await node.read(null)
    expect(() => changeOf(text)(state)).toThrow(TypeError)
    await node.stop({ snapshot: true })
    const restored = await start(machine, storage).read(null)
    expect(() => changeOf(text)(restored)).toThrow(TypeError)
    expect([state, restored]).toEqual([stateOf(), stateOf()])
  })

  it('fails its command in a file without "use strict", where the engine would ignore it', async () => {
    const define = runInThisContext('(define, options) => define(options)') as <T>(
      ...given: [typeof defineMachine, unknown]
    ) => T
    const { initial, apply } = machineOf(changeOf(text, ''))
    const commands = {
      change: (state: State) => apply(state, 'change', { index: 0, term: 0 }),
      copy: (state: State) => [{ ...state, table: state.table.with('b', { id: 2 }) }, 'copied'],
    }
    const node = start(define<Machine<State, object, string>>(defineMachine, { initial, commands }))
    await expect(node.apply({ type: 'change' })).rejects.toMatchObject(REFUSAL)
    expect(await node.apply({ type: 'copy' })).toBe('copied')
  })
})

describe('a library of sloppy code, such as lodash', () => {
  const set = runInThisContext('(it, name, value) => { it.user[name] = value; return it }') as <T>(
    ...given: [T, string, string]
  ) => T
  const _ = { set }
  const initial = { user: { name: 'old' } }
  const indirect = (state: typeof initial) => set({ ...state }, 'name', 'new')

  it.each<[string, (state: typeof initial) => readonly [typeof initial, null], boolean]>([
    ['as a method', (state) => [_.set({ ...state }, 'name', 'new'), null], false],
    ['by its name', (state) => [set({ ...state }, 'name', 'new'), null], false],
    ['through a helper, with `strict`', (state) => [indirect(state), null], true],
  ])('loses no write in silence if a handler calls it %s', async (_, rename, strict) => {
    const app = defineMachine({ initial, commands: { rename } })
    for (const machine of [{ initial, apply: rename }, app, combine({ app }, { main: 'app' })]) {
      const node = raft({
        id: 'a',
        machine: machine as typeof app,
        storage: memory(),
        log: false,
        strict,
      })
      node.connect()
      await expect(node.apply({ type: 'rename' })).rejects.toThrow('in place')
      await node.stop()
    }
  })

  it('also in the first command of a part, whose class the trial leaves alone', async () => {
    class Tally {
      count = 0
    }
    const app = defineMachine({
      initial,
      commands: { rename: (it) => [set({ ...it }, 'name', 'new'), null] },
    })
    const tally = defineMachine({
      initial: new Tally(),
      commands: { add: (it) => [it, ++it.count] },
    })
    const node = start(combine({ app, tally }))
    await expect(node.apply(['app', { type: 'rename' }])).rejects.toThrow('in place')
    expect(await node.apply(['tally', { type: 'add' }])).toBe(1)
  })

  it.each([
    ['(s) => [(0, lodash_1.merge)({ ...s }, c)]', true],
    ['(s) => [(0, merge_1.default)({ ...s }, c)]', true],
    ['(s) => [import_lodash.default.mergeWith(s)]', true],
    ['set(s, { key }) { return [new Map(s).set(key, 1), Object.assign({}, s), reset(s)] }', false],
  ])('is recognized in %s: %s', (text, expected) => expect(callsSloppyWriter(text)).toBe(expected))
})

it('a part is frozen before its first command, and its `initial` stays as it is', async () => {
  const list = defineMachine({
    initial: [2, 1],
    commands: { push: (items) => [items, items.push(3)] },
    queries: { all: (items) => items },
  })
  const machine = combine({ list })
  const parts = partsOf(start(machine), machine)
  const seen = [await parts.list.read({ type: 'all' }), await firstValueFrom(parts.list.state$)]
  expect(seen.map(Object.isFrozen)).toEqual([true, true])
  await expect(parts.list.apply({ type: 'push' })).rejects.toMatchObject(REFUSAL)
  expect(Object.isFrozen(list.initial)).toBe(false)
})

it.each([[[]], [[['a']]], [['a', 'b', 'c']], [new Set(['a', 'b'])]])(
  'a handler that returns %j in place of a pair fails its command',
  async (returned) => {
    const node = start({ initial: ['x'], apply: () => returned as never, query: (all) => all })
    await expect(node.apply(null)).rejects.toThrow('instead of [state, result]')
    expect(await node.read(null)).toEqual(['x'])
  },
)

it('a log below level 8 replays as it ran', () => {
  const codec = msgpack<string>()
  const apply = (items: string[], item: string) => (items.push(item), [items] as never)
  const application = createApplication({ initial: [], apply }, codec)
  const bytes = pack(['a', 'b'].map((item) => codec.encode(item).slice()))
  const { results } = application.apply({ index: 1, term: 1, kind: 'command', count: 2, bytes })
  expect(results).toMatchObject([{ ok: true }, { ok: true }])
  expect(application.view.state).toEqual(['a', 'b'])
})

it('a restored state is frozen in steps, between which the server goes on', async () => {
  const [storage, machine] = [memory(), machineOf(() => undefined)]
  const node = start(machine, storage)
  await node.apply('renew')
  await node.stop({ snapshot: true })
  const inSteps = vi.spyOn(Freezer.prototype, 'freezeInSteps')
  onTestFinished(() => inSteps.mockRestore())
  await start(machine, storage).ready()
  expect(inSteps).toHaveBeenCalledWith(stateOf())
})

it('a restored state is garbage once a command has replaced it', async () => {
  const machine: Machine<object[], number, null> = {
    initial: [],
    apply: (_, length) => [Array.from({ length }, (__, id) => ({ id })), null],
  }
  const storage = memory()
  const first = start(machine, storage)
  await first.apply(20_000)
  await first.stop({ snapshot: true })
  const node = start(machine, storage)
  await node.ready()
  const restored = await firstValueFrom(node.state$).then((state) => new WeakRef(state))
  await node.apply(1)
  await expect.poll(() => (collectGarbage(), restored.deref() === undefined)).toBe(true)
})

it('a class that changes in place keeps working, with `snapshot` and `restore`', async () => {
  class Tally {
    readonly items: string[] = []
  }
  const machine: Machine<Tally, string, number, null, string> = {
    get initial() {
      return new Tally()
    },
    apply: (tally, item) => [tally, tally.items.push(item)],
    query: ({ items }) => items.join(),
    snapshot: ({ items }) => [...items],
    restore: (tally, item) => (tally.items.push(item as string), tally),
  }
  const storage = memory()
  const node = start(machine, storage)
  await node.apply('a')
  await node.stop({ snapshot: true })
  const restarted = start(machine, storage)
  await restarted.apply('b')
  expect(await restarted.read(null)).toBe('a,b')
})

it('`restore` and `upgrade` may change what they get, also after a handler has returned `initial`', async () => {
  const initial = { items: [] as string[] }
  const machine: Machine<typeof initial, string, null, null, string> = {
    initial,
    apply: ({ items }, item) => [item === '' ? initial : { items: [...items, item] }, null],
    query: ({ items }) => items.join(),
    snapshot: ({ items }) => items,
    restore: (state, item) => (state.items.push(item as string), state),
  }
  const storage = memory()
  const node = start(machine, storage)
  for (const item of ['', 'a']) await node.apply(item)
  await node.stop({ snapshot: true })
  const upgrade = (state: typeof initial) => (state.items.push('upgraded'), state)
  const restarted = start({ ...machine, version: 1, upgrade }, storage)
  await restarted.promises.upgrade()
  expect(await restarted.read(null)).toBe('a,upgraded')
})

it('dates and bytes reach a caller as copies, and a live query gives values that may be changed', async () => {
  const rowOf = () => ({
    at: new Date(5),
    bytes: Uint8Array.of(1),
    more: new Map([[1, new Date(6)]]),
  })
  type Row = ReturnType<typeof rowOf>
  const node = start<Table<number, Row>, null, Row, null, Row[]>({
    initial: Table.from<number, Row>([]),
    apply: (rows, _, __, row = rowOf()) => [rows.with(1, row), row],
    query: (rows) => [...rows.values()],
  })
  const applied = await node.apply(null)
  const live = await firstValueFrom(node.liveQuery(null))
  for (const { at, bytes, more } of [applied, ...(await node.read(null)), live.pop()!])
    void [at.setTime(0), bytes.fill(0), more.get(1)!.setTime(0)]
  expect(await node.read(null)).toEqual([rowOf()])
})

describe.each([
  ['with room', 0, 65_536, true],
  ['in a full heap', Infinity, 65_536, false],
  ['of great length', 0, 65_537, false],
])('a long array of fractions, %s,', (_, used, length, isFrozen) => {
  const vector = () => Array.from({ length }, (_, i) => 64.5 - i)

  async function startWith(change: (list: number[]) => void) {
    const statistics = { ...v8.getHeapStatistics() }
    vi.spyOn(v8, 'getHeapStatistics').mockImplementation(() => statistics)
    onTestFinished(() => void vi.restoreAllMocks())
    const node = start<{ list: number[] }, 'fill' | 'change' | 'copy', null, null, number[]>({
      initial: { list: [] },
      apply(state, command) {
        statistics.used_heap_size = used
        if (command === 'change') change(state.list)
        return [{ list: command === 'fill' ? vector() : state.list.slice(0, -1) }, null]
      },
      query: (state) => state.list,
    })
    await node.apply('fill')
    return node
  }

  it.each([
    'state[0] = 1.5',
    'state[0] = 1.5; throw new Error("refused")',
    'state.push(1.5)',
    'state.reverse()',
    'state.length = 0',
    'state.forEach((it, i, all) => { all[i] = 0 })',
  ])('fails a command with `%s`, and stays as it was', async (text) => {
    const node = await startWith(changeOf(text) as (list: unknown) => void)
    await expect(node.apply('change')).rejects.toMatchObject(REFUSAL)
    await node.apply('copy')
    expect((await node.read(null)).join()).toBe(vector().slice(0, -1).join())
  })

  it('reaches a caller frozen, or else as a copy', async () => {
    const node = await startWith(() => undefined)
    const list = await node.read(null)
    expect(Reflect.set(list, 0, 0)).toBe(!isFrozen)
    expect((await node.read(null))[0]).toBe(64.5)
  })
})

it('a handler of sloppy code changes bytes once, although it is tried first', async () => {
  const apply = runInThisContext(
    '(state, _) => { state.bytes[0]++; return [state, state.bytes[0]] }',
  ) as Machine<{ bytes: Uint8Array }, null, number>['apply']
  const node = start({ initial: { bytes: new Uint8Array(1) }, apply })
  expect([await node.apply(null), await node.apply(null)]).toEqual([1, 2])
})

describe('the freezer', () => {
  it.each<[number, unknown, boolean]>([
    [64, 0.5, false],
    [64, 2 ** 31, false],
    [63, 0.5, true],
    [64, 2 ** 31 - 1, true],
    [64, 'text', true],
  ])('without room takes %d numbers that end with %j as frozen: %s', (length, last, isFrozen) => {
    const list = [...Array<unknown>(length - 1).fill(1), last]
    new Freezer(Object.assign(new VectorRoom(), { isSpent: true })).freeze({ list })
    expect(Object.isFrozen(list)).toBe(isFrozen)
  })

  it('ends for cycles, for shared parts and for any depth', () => {
    const self: unknown[] = [new Date(0)]
    self.push(self, self, new Set([self]))
    let [shared, deep]: object[] = [{}, {}]
    const last = deep
    for (let i = 0; i < 200; i++) shared = [shared, shared]
    for (let i = 0; i < 100_000; i++) deep = { deep }
    frozen([self, shared, deep])
    expect([self, self[0], last].map(Object.isFrozen)).toEqual([true, false, true])
  })

  const rows = Array.from({ length: 1000 }, (_, id) => ({ id }))
  it.each<[string, (all: typeof rows) => typeof rows]>([
    ['appended', (all) => [...all, { id: -1 }]],
    ['put in front', (all) => [{ id: -1 }, ...all]],
    ['replaced', (all) => all.with(500, { id: -1 })],
    ['moved through a window', (all) => [...all.slice(1), { id: -1 }]],
  ])('visits only a row that is %s', (_, change) => {
    for (const wrap of [
      (all: typeof rows) => all,
      (all: typeof rows) => new Map(all.map((it) => [it.id, it])),
    ]) {
      const freezer = new Freezer()
      freezer.freeze(wrap(rows))
      const changed = change(rows)
      const state = wrap(changed)
      const spy = vi.spyOn(Object, 'isFrozen')
      freezer.freeze(state)
      const visits = spy.mock.calls.length
      spy.mockRestore()
      expect([visits, changed.every(Object.isFrozen)]).toEqual([2, true])
    }
  })
})
