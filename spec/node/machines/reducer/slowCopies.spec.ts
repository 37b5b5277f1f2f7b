import type { Machine } from 'rxraft'
import { Table } from 'rxraft/table'
import { VirtualClock } from '../../../../tools/simulator/time/virtualClock.ts'
import { expect, it } from 'vitest'
import { raft } from '../../../support/standIn.ts'

type Rows = object
const numbers = Array.from({ length: 1_000 }, (_, i) => i)
const pairs = numbers.map((i) => [i, i] as const)

/** Applies 40 commands one by one, and returns the warnings. Command `i` takes `msOf(i)` on the node's clock. */
function warningsOf<T extends Rows>(rows: T, change: (rows: T) => T, msOf = (_: number) => 2) {
  const clock = new VirtualClock()
  let spent = 0
  const scheduler = { now: () => clock.now() + spent, schedule: clock.schedule.bind(clock) }
  const machine: Machine<{ shop: { rows: T } }, number, null> = {
    initial: { shop: { rows } },
    apply({ shop }, i) {
      spent += msOf(i)
      return [{ shop: { rows: change(shop.rows) } }, null]
    },
  }
  const warnings: string[] = []
  const node = raft({
    ...{ id: 'a', machine, scheduler, turnScheduler: clock, strict: false },
    log: ({ code, message }) => code === 'slow-commands' && warnings.push(message),
  })
  const running = node.connect()
  clock.runUntil(1_000)
  let applied = 0
  node.commits$.subscribe(() => applied++)
  for (let i = 0; i < 40; i++) {
    node.propose(i).subscribe()
    clock.runUntil(clock.now() + 10)
  }
  running.unsubscribe()
  expect(applied).toBe(40)
  return warnings
}

const copyMap = (rows: Map<number, number>) => new Map(rows)

it.each([
  ['a Map', () => warningsOf(new Map(pairs), copyMap)],
  ['a Set', () => warningsOf(new Set(numbers), (rows) => new Set(rows))],
  ['an array', () => warningsOf(numbers, (rows) => [...rows])],
  ['an object', () => warningsOf(Object.fromEntries(pairs), (rows) => ({ ...rows }))],
])('slow commands that copy %s get one warning, which names the remedy', (kind, run) => {
  const start = `commands take 2.0 ms each, and copy state.shop.rows, ${kind} of 1000 items: keep them in a Table`
  expect(run()).toEqual([expect.stringContaining(start)])
})

it.each([
  ['in virtual time', () => warningsOf(new Map(pairs), copyMap, () => 0)],
  ['for some pauses', () => warningsOf(new Map(pairs), copyMap, (i) => (i % 10 === 0 ? 20 : 0))],
  ['for a small Map', () => warningsOf(new Map(pairs.slice(1)), copyMap)],
  ['for a Map that is not copied', () => warningsOf(new Map(pairs), (rows) => rows)],
  ['for a table', () => warningsOf(Table.from(pairs), (rows) => rows.with(rows.size, 0))],
])('there is no warning %s', (_, run) => {
  expect(run()).toEqual([])
})
