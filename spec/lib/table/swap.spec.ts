// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { btrees } from '../../../lib/table/btree.ts'
import { SortedList } from '../../../lib/table/sortedList.ts'
import type { Tree } from '../../../lib/table/tree.ts'

const swap = btrees.swap!

/** Enough for three levels of nodes. Odd keys are absent. */
const keys = Array.from({ length: 1_100 }, (_, i) => 2 * i)
const filled = (): Tree<number> => btrees.append(btrees.create(), [...keys], [...keys])

/** Changes a run of keys, which splits and merges nodes. */
const write = fc.record({
  kind: fc.constantFrom('swap', 'set', 'delete'),
  from: fc.oneof(fc.nat(80), fc.integer({ min: 2_150, max: 2_210 })),
  length: fc.integer({ min: 1, max: 70 }),
})
const fork = fc.record({ of: fc.nat(), writes: fc.array(write, { maxLength: 4 }) })

describe('swap', () => {
  it('changes no other version of a tree, although their nodes share keys', () => {
    const property = fc.property(fc.array(fork, { minLength: 1, maxLength: 5 }), (forks) => {
      const versions = [{ tree: filled(), model: new Map(keys.map((key) => [key, key])) }]
      let value = 0
      for (const { of, writes } of forks) {
        const parent = versions[of % versions.length]!
        const [tree, model] = [parent.tree.clone(), new Map(parent.model)]
        for (const { kind, from, length } of writes) {
          for (let key = from; key < from + length; key++) {
            value--
            if (kind === 'swap') expect(swap(tree, key, value)).toBe(model.get(key))
            else tree[kind](key, value)
            if (kind === 'delete') model.delete(key)
            else model.set(key, value)
          }
        }
        versions.push({ tree, model })
      }
      for (const { tree, model } of versions) {
        expect(tree.size).toBe(model.size)
        expect(String([...tree.entries()])).toBe(String([...model].sort(([a], [b]) => a - b)))
      }
    })
    fc.assert(property, { numRuns: 30 })
  })

  it('leaves the original alone when a clone loses a key beside the one that it has swapped', () => {
    const original = filled()
    const clone = original.clone()
    swap(clone, 2, -1)
    clone.delete(4)
    expect([original.get(2), original.get(4), original.get(6)]).toEqual([2, 4, 6])
  })

  it('takes a sorted list, as in a table that arrived before `rxraft/table` was loaded', () => {
    const list = new SortedList([1], ['a'])
    expect([swap(list, 1, 'b'), swap(list, 2, 'c')]).toEqual(['a', undefined])
    expect([...list.entries()].flat()).toEqual([1, 'b', 2, 'c'])
  })
})
