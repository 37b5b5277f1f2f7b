import { combine } from 'rxraft'
import { coordination } from 'rxraft/coordination'
import { Table } from 'rxraft/table'
import { expect, it } from 'vitest'
import { snapshotRoom, withSnapshotRoom } from '../../../node/memory/snapshotRoom.ts'

const pairs = Array.from({ length: 10_000 }, (_, id) => [id, { id }] as const)
const plain = { initial: 0, apply: (state: number) => [state, 0] as const }
const whole = combine({ app: plain, ...coordination })

it.each([
  ['a Map', plain, new Map(pairs), 1],
  ['an array of rows with lists', plain, pairs.map(([id]) => ({ id, tags: [] })), 2],
  ['a table', plain, { rows: Table.from(pairs) }, 0],
  ['a Map with its own pieces', { ...plain, snapshot: () => [] }, new Map(pairs), 0],
  ['a Map in a part', whole, { app: { rows: new Map(pairs) } }, 1],
  ['a state that is dropped', whole, undefined, 0],
])('the snapshot of %s needs room for its objects outside tables', (_, machine, state, mb) => {
  expect(snapshotRoom(machine, state) / 1e6).toBeCloseTo(mb, 1)
})

it('a gauge counts that room once the heap is no longer small', () => {
  const usage = { heap: 2e6, young: 0, buffers: 0, container: 0 }
  const limits = { heap: 1e7, container: 1e9 }
  const inner = { limits, read: () => usage, collect: () => Promise.resolve() }
  const gauge = withSnapshotRoom(inner, plain, () => new Map(pairs))
  expect(gauge.read().heap).toBe(2e6)
  usage.heap = 5e6
  expect(gauge.read().heap / 1e6).toBeCloseTo(6, 1)
})
