import { describe, expect } from 'vitest'
import {
  readingAndWriting,
  type Operation,
  type RunResult,
} from '../support/faulty/readingAndWriting.ts'
import { itSampled } from '../support/releaseTier.ts'

const SEEDS = Array.from({ length: 12 }, (_, i) => i + 1)
const results = new Map<number, RunResult>()

function runOnce(seed: number): RunResult {
  const result = results.get(seed) ?? readingAndWriting(seed)
  results.set(seed, result)
  return result
}

describe('a cluster with partitions, crashes and pauses at the same time', () => {
  itSampled(SEEDS, 6)(
    'has no split brain, loses no write and returns no stale read: seed %i [bug 26]',
    (seed) => {
      const { operations, logs } = runOnce(seed)
      const log = logs[0]!
      for (const other of logs) expect(other).toEqual(log)
      expect(new Set(log).size, 'no word is there twice').toBe(log.length)
      expect(
        log.some((word) => word.startsWith('last')),
        'it heals',
      ).toBe(true)
      for (const { word, words, length } of operations) {
        if (length === undefined) continue
        if (word === undefined) expect(words).toEqual(log.slice(0, length))
        else expect(log[length - 1]).toBe(word)
      }
      expect(outOfOrder(operations)).toEqual([])
    },
  )

  itSampled(SEEDS, 6)(
    'has all kinds of faults, and serves reads and writes between them: seed %i',
    (seed) => {
      const { operations, leaders, faults } = runOnce(seed)
      expect(leaders).toBeGreaterThan(2)
      for (const count of Object.values(faults)) expect(count).toBeGreaterThan(3)
      const answered = operations.filter(({ to }) => to !== undefined)
      expect(answered.filter(({ word }) => word !== undefined).length).toBeGreaterThan(10)
      expect(answered.filter(({ word }) => word === undefined).length).toBeGreaterThan(10)
    },
  )
})

/** Finds operations that took effect before one that had ended when they began. */
function outOfOrder(operations: readonly Operation[]): string[] {
  const ended = operations.filter(({ to }) => to !== undefined)
  return ended.flatMap((later) => {
    const isWrite = later.word !== undefined
    const before = ended.filter(({ to }) => to! < later.from)
    const longest = Math.max(0, ...before.map(({ length }) => length!))
    return later.length! < longest + (isWrite ? 1 : 0)
      ? [`${later.word ?? 'a read'} at ${later.from} sees ${later.length} words of ${longest}`]
      : []
  })
}
