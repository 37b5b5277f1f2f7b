// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { compareKeys } from '../../../kv/store/keys.ts'
import { Tree } from '../../../kv/store/tree.ts'
import { seeded } from '../../../extensions/testing/seeded.ts'

const keys = fc.oneof(
  fc.stringMatching(/^[ab]{0,4}$/),
  fc.string({ unit: 'binary', minLength: 0, maxLength: 4 }),
)

const bytewise = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b))

describe('the order of keys', () => {
  it('keys are ordered by their bytes [F48]', () => {
    fc.assert(
      fc.property(keys, keys, (a, b) => {
        expect(Math.sign(compareKeys(a, b))).toBe(bytewise(a, b))
      }),
      { numRuns: 1000 },
    )
  })

  it('surrogate pairs come after all characters of one code unit', () => {
    const sorted = ['', 'a', 'a\0', 'aa', 'é', '\ue000', '\uffff', '\u{10000}', '\u{10ffff}']
    expect([...sorted].reverse().sort(compareKeys)).toEqual(sorted)
  })
})

const contents = (tree: Tree<number>, start?: string) =>
  [...tree.ascend(start)].map(({ key, value }) => [key, value] as const)

const sorted = (model: ReadonlyMap<string, number>) =>
  [...model].sort(([a], [b]) => compareKeys(a, b))

describe('the tree', () => {
  it('the tree contains what a map contains, in the order of keys, even with lone surrogates', () => {
    const unit = fc.constantFrom(
      'a',
      '\ud7ff',
      '\ud800',
      '\udfff',
      '\ue000',
      '\uf7ff',
      '\uf800',
      '\uffff',
    )
    const anyKey = fc.oneof(keys, fc.string({ unit, maxLength: 2 }))
    const edits = fc.array(fc.tuple(anyKey, fc.option(fc.integer())), {
      maxLength: 120,
      size: 'max',
    })
    fc.assert(
      fc.property(edits, anyKey, (all, start) => {
        const model = new Map<string, number>()
        let tree = new Tree<number>()
        for (const [key, value] of all) {
          tree = value === null ? tree.without(key) : tree.with(key, value)
          if (value === null) model.delete(key)
          else model.set(key, value)
        }
        expect(contents(tree)).toEqual(sorted(model))
        expect(contents(tree, start)).toEqual(
          sorted(model).filter(([key]) => compareKeys(key, start) >= 0),
        )
        expect(all.map(([key]) => tree.get(key))).toEqual(all.map(([key]) => model.get(key)))
      }),
    )
  })

  it('trees of earlier runs stay as they are while thousands of keys come and go', () => {
    const random = seeded(1)
    const model = new Map<string, number>()
    let tree = new Tree<number>()
    const history = Array.from({ length: 60 }, (_, round) => {
      const run = round % 3 === 0 ? undefined : {}
      for (let i = 0; i < 500; i++) {
        const key = String(Math.floor(random() * 3_000))
        const isPut = random() < (round % 30 < 10 ? 0.95 : 0.05)
        tree = isPut ? tree.with(key, i, run) : tree.without(key)
        if (isPut) model.set(key, i)
        else model.delete(key)
      }
      return { tree, expected: sorted(model) }
    })
    for (const { tree, expected } of history) {
      expect(contents(tree).join()).toBe(expected.join())
      expect(tree.size).toBe(expected.length)
    }
  })

  it('a run changes its own tree in place', () => {
    const run = {}
    const tree = new Tree<number>().with('a', 1, run)
    expect(tree.with('b', 2, run)).toBe(tree)
  })

  it.each(['__proto__', 'constructor', 'toString', '\0', 'é', 'e\u0301'])(
    'the tree treats %j as an ordinary key [F48]',
    (key) => {
      expect(new Tree().get(key)).toBeUndefined()
      const tree = new Tree().with('é', 1).with(key, 2)
      expect(tree.get(key)).toBe(2)
      expect(tree.without(key).get(key)).toBeUndefined()
    },
  )
})
