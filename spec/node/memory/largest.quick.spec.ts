import { combine, type ApplyContext } from 'rxraft'
import { coordination, type CoordinationCommand } from 'rxraft/coordination'
import { Table } from 'rxraft/table'
import { describe, expect, it, vi } from 'vitest'
import type { ResultOf } from '../../../extensions/coordination/protocol.ts'
import { store } from '../../../kv/store/machine.ts'
import { ConsumerPositions } from '../../../node/machines/common/consumerPositions.ts'
import { noFacts } from '../../../node/machines/common/facts.ts'
import { Outbox } from '../../../node/machines/common/outbox.ts'
import { describeLargest } from '../../../node/memory/largest.ts'

const NO_LOG = { count: 0, bytes: 0 }

function largestOf(
  state: unknown,
  { machine = {}, facts = noFacts(), log = NO_LOG, used = 0 } = {},
) {
  const reducer = {
    view: () => ({ index: 1, state }),
    query: () => undefined,
    isDropped: () => false,
    hasChanged: () => true,
  }
  return describeLargest({ machine, log, driver: { facts: () => facts, reducer } }, used)
}

const TEXT = 'x'.repeat(2000)
const BYTES = new Uint8Array(2000)
const many = <T>(length: number, make: (i: number) => T) =>
  Array.from({ length }, (_, i) => make(i))
const rows = (length: number) => many(length, (id) => [id, { id, text: TEXT }] as const)
const table = (length: number) => Table.from(rows(length))
const context = (index: number) => ({ index, term: 1, run: BYTES }) as ApplyContext

function coordinated(commands: readonly CoordinationCommand[]) {
  const machine = combine(coordination)
  return commands.reduce(
    (state, command, i) => machine.apply(state, ['coordination', command], context(i + 1))[0],
    machine.initial,
  )
}

const add = (name: string, length: number, more = {}): CoordinationCommand => ({
  type: 'add',
  name,
  jobs: many(length, () => ({ value: BYTES, ...more })),
})

function doneWithOnce(take: number) {
  const value = new Uint8Array(1)
  const session = { id: 's', label: 's', timeout: 1000 }
  const work = { type: 'work', name: 'mail', session, keep: 0, onceFor: 1000 } as const
  const jobs = many(take, (i) => ({ value, once: `${i}` }))
  const added = coordinated([{ type: 'add', name: 'mail', jobs }])
  const machine = combine(coordination)
  const [running, taken] = machine.apply(
    added,
    ['coordination', { ...work, take, reports: [] }],
    context(2),
  )
  const reports = (taken as { value: ResultOf<'work'> }).value.jobs.map(([id, fence]) => ({
    id,
    fence,
    result: value,
  }))
  return machine.apply(running, ['coordination', { ...work, take: 0, reports }], context(3))[0]
}

describe('a server that is short of memory', () => {
  it.each<[string, () => unknown]>([
    [
      'the table "shop.orders", with 1,000 rows and about 2 MB',
      () => ({ shop: { users: table(300), orders: table(1000) }, count: 1 }),
    ],
    ['the Map "byId", with 1,000 entries and about 2 MB', () => ({ byId: new Map(rows(1000)) })],
    [
      'the Set "seen", with 1,000 items and about 2 MB',
      () => ({ seen: new Set(many(1000, (i) => TEXT + i)) }),
    ],
    [
      'the array "files", with 1,000 items and about 2 MB',
      () => ({ ids: many(5000, (i) => i), files: many(1000, () => new Uint8Array(2000)) }),
    ],
    [
      'the object "users", with 200 fields and about 2 MB',
      () => ({ users: Object.fromEntries(many(200, (i) => [`u${i}`, many(5, () => TEXT)])) }),
    ],
    [
      'the array "tenants.b", with 1,000 items and about 2 MB',
      () => ({ tenants: new Map(Object.entries({ a: rows(10), b: rows(1000) })) }),
    ],
    ['the state, with 1,000 fields and about 2 MB', () => Object.fromEntries(rows(1000))],
    [
      String.raw`the array "a\n\u202e", with 1,000 items and about 2 MB`,
      () => ({ 'a\n\u202e': rows(1000) }),
    ],
    [
      'the queue "mail", with 800 waiting jobs and about 2 MB',
      () => coordinated([add('bills', 100), add('mail', 800)]),
    ],
    [
      'the queue "mail", with 800 delayed jobs and about 2 MB',
      () => coordinated([add('mail', 100), add('mail', 800, { delay: 1000 })]),
    ],
    [
      'coordination, with 792 jobs in many queues and about 2 MB',
      () => coordinated(many(800, (i) => add(`q${i}`, 1))),
    ],
    [
      'coordination, with 800 shared values and about 2 MB',
      () => coordinated(many(800, (i) => ({ type: 'set', name: `v${i}`, value: BYTES }))),
    ],
    [
      'coordination, with 50 `once` texts and about 1 MB, which outlast their jobs by the option onceFor of work',
      () => doneWithOnce(50),
    ],
  ])('names %s', (expected, state) => {
    expect(largestOf(state())).toBe(`the largest is ${expected}`)
  })

  it.each([
    ['waiting', 0],
    ['delayed', 1000],
  ])('names onceFor while the jobs with `once` are still %s', (state, delay) => {
    const jobs = many(800, (i) => ({ value: BYTES, once: `${i}`, delay }))
    expect(largestOf(coordinated([{ type: 'add', name: 'mail', jobs }]))).toMatch(
      new RegExp(`800 ${state} jobs .* lower the option onceFor of work first, if duplicates may`),
    )
  })

  it('names onceFor while the jobs with `once` wait behind a key', () => {
    const jobs = many(800, (i) => ({ value: BYTES, key: 'k', ...(i > 0 && { once: `${i}` }) }))
    expect(largestOf(coordinated([{ type: 'add', name: 'mail', jobs }]))).toContain('onceFor')
  })

  it('names the keys or the queues of the store', () => {
    const withKeys = many(1000, (i) => i).reduce(
      (state, i) => store.apply(state, ['put', `k${i}`, BYTES, null], context(i + 1))[0],
      store.initial,
    )
    expect(largestOf(withKeys, { machine: store })).toContain('the store, with 1,000 keys and')
    const [withJobs] = store.apply(withKeys, ['coordination', add('mail', 1000)], context(1001))
    expect(largestOf(withJobs, { machine: store })).toContain('the queue "mail"')
  })

  it('names sessions, the log, and the consumer that holds back commits', () => {
    const facts = noFacts()
    const limits = { sessions: 5000, results: 1, entries: 1000 }
    for (let index = 1; index <= 2000; index++) facts.sessions.open({ index, term: 1 }, limits)
    expect(largestOf(0, { facts })).toContain('with 2,000 sessions')
    const log = { count: 7000, bytes: 3e6 }
    expect(largestOf(0, { facts, log })).toContain(
      'the log, with 7,000 entries and about 3 MB, which only lower snapshotBytes',
    )
    const positions = Object.entries({ search: 90, 'given up': 3, mail: 10 })
    facts.consumers = new ConsumerPositions({ lastCommand: 90, positions })
    const parcels = [{ last: 90, commits: 80, size: 9e6, bytes: BYTES }]
    facts.outbox = new Outbox({ base: 10, parcels })
    expect(largestOf(0, { facts, log })).toBe(
      'the largest is the backlog of the consumer "mail", with 80 commits and about 9 MB',
    )
  })

  it('does not blame a state that is a small share of the heap', () => {
    expect(largestOf({ list: rows(1000) }, { used: 100e6 })).toBeUndefined()
  })

  it('names no part whose estimate is far beyond the memory in use', () => {
    const list = Array.from({ length: 5000 }, () => ({
      text: 'x'.repeat(1000),
      all: [] as object[],
    }))
    list.forEach((row, i) => row.all.push(...list.slice(i + 1, i + 3)))
    expect(largestOf({ list }, { used: 6e6 })).toBeUndefined()
  })

  it('runs no getter and no method of a subclass, and never throws', () => {
    const called = vi.fn()
    class Own extends Map<number, object> {
      override entries = called
    }
    const state = { own: new Own(rows(1000)), self: {} }
    state.self = Object.defineProperty(state, 'total', { enumerable: true, get: called })
    expect(largestOf(state)).toContain('the Map "own"')
    expect(called).not.toHaveBeenCalled()
    const { proxy, revoke } = Proxy.revocable({}, {})
    revoke()
    expect(largestOf({ proxy })).toBeUndefined()
  })

  it('looks at a bounded number of values, however large the state is', () => {
    let looks = 0
    const endless = (): unknown =>
      new Proxy(new Array(200), {
        getOwnPropertyDescriptor: () => (looks++, { configurable: true, value: endless() }),
      })
    expect(largestOf(endless())).toBeDefined()
    expect(looks).toBeLessThan(10_000)
  })
})
