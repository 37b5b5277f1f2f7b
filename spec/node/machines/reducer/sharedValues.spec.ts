import { combine, type Machine } from 'rxraft'
import { Table } from 'rxraft/table'
import { VirtualClock } from '../../../../tools/simulator/time/virtualClock.ts'
import { NEVER, Subject } from 'rxjs'
import { describe, expect, it } from 'vitest'
import type { Event } from '../../../../lib/protocol/events.ts'
import { restoredSizeOf } from '../../../../node/machines/reducer/restoredSize.ts'
import { warnOfSharedValues } from '../../../../node/machines/reducer/sharedValues.ts'

const HEAP = 4e6
const PLAIN = { initial: null, apply: () => [null, null] } as Machine<unknown, unknown, unknown>

/** A server whose heap has `HEAP` bytes, and whose commands take no time. */
function serverWith(state: unknown, used = 0.1 * HEAP, machine: object = PLAIN) {
  const clock = new VirtualClock()
  const view = { index: 0, state }
  const warnings: string[] = []
  const notices = { report: (_: string, message: string) => warnings.push(message) }
  const events$ = new Subject<Event>()
  const heap = { limit: () => HEAP, used: () => used }
  const application = { view, current: machine } as never
  events$
    .pipe(
      warnOfSharedValues(
        application,
        { scheduler: clock, notices, dropped$: NEVER } as never,
        heap,
      ),
    )
    .subscribe()
  const apply = (next: unknown, took = 0) => {
    view.state = next
    events$.next({ type: 'applied', at: clock.now(), index: ++view.index, batches: [], took })
    return warnings
  }
  return { apply, clock }
}

const warningsOf = (state: unknown, used?: number, machine?: object) =>
  serverWith(state, used, machine).apply(state)

const listOf = <T>(length: number, rowOf: (i: number) => T) =>
  Array.from({ length }, (_, i) => rowOf(i))
const pairsOf = (length: number, rowOf: (i: number) => unknown) =>
  listOf(length, (i) => [i, rowOf(i)] as const)
const tableOf = (length: number, rowOf: (i: number) => unknown) =>
  Table.from(pairsOf(length, rowOf))

const terms = 'x'.repeat(10_000)
const picture = new Uint8Array(40_000)
const prices = listOf(5_000, (i) => i)

describe('a server warns, and names the collection', () => {
  it.each<[string, () => unknown]>([
    ['a long text in a table', () => tableOf(300, () => ({ terms }))],
    ['a long text in a Map', () => new Map(pairsOf(300, () => ({ terms })))],
    ['a long text in an object', () => Object.fromEntries(pairsOf(300, () => ({ terms })))],
    ['a long text in an array', () => listOf(300, () => terms)],
    ['slices of a long text', () => tableOf(300, (i) => terms.slice(i))],
    ['a binary value in a table', () => tableOf(80, () => ({ picture }))],
    ['a list in a table', () => tableOf(80, () => ({ prices }))],
    ['only the rows in the middle', () => tableOf(900, (i) => (i >= 300 && i < 600 ? terms : 0))],
  ])('%s', (_, make) => {
    expect(warningsOf({ name: 'shop', orders: make() })).toEqual([
      expect.stringContaining('most of them in state.orders: '),
    ])
  })

  it('of a part, with the sizes and the remedy', () => {
    const state = { shop: { orders: tableOf(80, () => ({ picture })) } }
    expect(warningsOf(state, undefined, combine({ shop: PLAIN }))).toEqual([
      'a snapshot copies values that rows share, most of them in state.shop.orders: a restart needs at least 4 MB for ' +
        'the state, with a heap of 4 MB. Keep each shared value once, and only its key in the rows',
    ])
  })
})

describe('a server does not warn of a state that fits', () => {
  const ring: Record<string, unknown> = { prices }
  ring['next'] = ring
  it.each<[string, () => unknown, number?]>([
    ['few rows with a long text', () => tableOf(200, () => ({ terms }))],
    ['one object in a Map', () => new Map(pairsOf(1_000, () => ({ prices, picture })))],
    ['one object with a long text', () => Array<object>(1_000).fill({ terms })],
    ['small defaults in a table', () => ((it) => tableOf(2_000, () => it))(listOf(50, String))],
    ['buffers of their own', () => tableOf(100, () => picture.slice())],
    [
      'a large row where the sample looks',
      () => listOf(3_200, (i) => i === 300 && terms.repeat(20)),
    ],
    ['a state that is as large while it runs', () => tableOf(300, (i) => i + terms), 0.8 * HEAP],
    ['a value that contains itself', () => listOf(1_000, () => ring)],
    ['a proxy that throws', () => new Proxy({}, { ownKeys: () => expect.unreachable() })],
  ])('%s', (_, make, used) => expect(warningsOf({ orders: make() }, used)).toEqual([]))

  it('a machine whose hook decides on the pieces', () => {
    const machine = { ...PLAIN, snapshot: () => [] }
    expect(warningsOf(Array(1_000).fill(terms), undefined, machine)).toEqual([])
  })
})

describe('the warning comes before the copies pass the heap', () => {
  it.each<[string, number, number, number]>([
    ['from the start', 0, 0, 0],
    ['in a burst after many commands', 20_000, 0.5, 0],
    ['in a trickle after many commands', 20_000, 0, 100],
  ])('%s', (_, earlier, took, pause) => {
    const { apply, clock } = serverWith([])
    for (let i = 0; i < earlier; i++) apply([])
    const rows: string[] = []
    while (rows.length < 1_000 && apply(rows, took).length === 0) {
      rows.push(terms)
      clock.runUntil(clock.now() + pause)
    }
    expect(rows.length * terms.length).toBeLessThan(0.8 * HEAP)
  })

  it('and again only when they have doubled', () => {
    const { apply } = serverWith([])
    const counts = [300, 400, 500, 700].map((n) => apply(Array(n).fill(terms), 1_000).length)
    expect(counts).toEqual([1, 1, 1, 2])
  })
})

it('a walk counts the copies of a large object without looking at each', () => {
  const steps = restoredSizeOf(
    PLAIN,
    tableOf(50, () => ({ prices })),
    false,
  )
  let step = steps.next()
  while (step.done !== true) step = steps.next()
  expect(step.value.restored / (50 * 8 * prices.length)).toBeCloseTo(1, 1)
  expect(step.value.visits).toBeLessThan(3 * prices.length)
})

it('a sample of a large table looks at a few values', () => {
  const state = tableOf(5_000, (i) => ({ id: i, lines: [{ n: i }] }))
  const step = restoredSizeOf(PLAIN, state, true).next()
  expect(step.value?.visits).toBeLessThan(200)
})
