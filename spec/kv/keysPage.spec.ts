// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { MAX_MARBLES, NO_ACTIVITY, withActivity } from '../../kv/ui/keys/activity.ts'
import { formatValue } from '../../kv/ui/keys/format.ts'
import { PAGE_SIZE, withChanges, type Listing } from '../../kv/ui/keys/listing.ts'

const change = (type: 'put' | 'delete', key: number, at = 0) =>
  ({ type, key: String(key), version: 1, at, value: '', encoding: 'utf8' }) as const

describe('the keys page', () => {
  it('shows exactly the keys of its range, whatever changes', () => {
    const one = fc.tuple(
      fc.constantFrom('put', 'put', 'delete'),
      fc.integer({ min: 100, max: 400 }),
    )
    const batches = fc.array(fc.array(one, { maxLength: 200, size: 'max' }))
    const property = fc.property(batches, (all) => {
      const stored = new Set<string>()
      let listing: Listing = { prefix: '', after: '150', until: undefined, items: [], index: 0 }
      for (const batch of all) {
        for (const [type, key] of batch) stored[type === 'put' ? 'add' : 'delete'](String(key))
        listing = withChanges(
          listing,
          batch.map(([type, key]) => change(type, key)),
        )
      }
      const expected = [...stored].filter((key) => key > '150' && key <= (listing.until ?? key))
      expect(listing.items.map(({ key }) => key)).toEqual(expected.sort())
      expect(expected.length).toBeLessThanOrEqual(PAGE_SIZE)
    })
    fc.assert(property, { numRuns: 40 })
  })

  it('counts the changes of a minute, and keeps only the newest', () => {
    const batches = Array.from({ length: 900 }, (_, i) => [change('put', i, 100 * i)])
    const { newest, seconds } = batches.reduce(withActivity, NO_ACTIVITY)
    expect(newest).toHaveLength(MAX_MARBLES)
    expect(seconds.map(({ written }) => written)).toEqual(Array(60).fill(10))
  })

  it('indents JSON only if no digit gets lost', () => {
    const shown = (value: string): string => formatValue({ value, encoding: 'utf8' })
    expect(shown('{"id":1}')).toBe('{\n  "id": 1\n}')
    expect(shown('{"id":12345678901234567891}')).toBe('{"id":12345678901234567891}')
  })
})
