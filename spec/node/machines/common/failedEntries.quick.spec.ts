// @module-tag search
import fc from 'fast-check'
import { expect, it } from 'vitest'
import { FailedEntries, UNKNOWN_FAILURES } from '../../../../node/machines/common/failedEntries.ts'

it('lists the failed entries between two indexes', () => {
  const entries = new FailedEntries()
  entries.add(1, [2, 3, 4, 7, 9, 10])
  expect([entries.between(3, 9), entries.between(5, 6), entries.between(1, 20)]).toEqual([
    [3, 4, 7, 9],
    [],
    [2, 3, 4, 7, 9, 10],
  ])
})

it('failed entries are those that were added, after compaction and a snapshot too', () => {
  fc.assert(
    fc.property(fc.array(fc.boolean()), fc.nat(10), (failures, dropped) => {
      const entries = new FailedEntries()
      failures.forEach((hasFailed, i) => entries.add(i + 1, hasFailed ? [i + 1] : []))
      entries.compact(dropped + 1)
      const restored = new FailedEntries(entries.piece())
      expect(failures.map((_, i) => restored.has(i + 1)).slice(dropped)).toEqual(
        failures.slice(dropped),
      )
    }),
  )
})

it('after a snapshot of version 0.2, failures are known from the next entry on', () => {
  const entries = new FailedEntries(UNKNOWN_FAILURES)
  entries.add(8, [])
  expect(entries.base).toBe(7)
})
