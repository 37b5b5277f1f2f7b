import { describe, expect, test } from 'vitest'
import { staleReads } from '../../../tools/nemesis/boundedReads.ts'
import type { Bound, Write } from '../../../tools/nemesis/operations.ts'
import { ttlViolations, type KeyObservation } from '../../../tools/nemesis/ttlClient.ts'

const writes: readonly Write[] = [
  { key: 'k', value: '1', outcome: 3, returned: 100 },
  { key: 'k', value: '2', outcome: 7, returned: 200 },
  { key: 'k', value: '3', outcome: 'unknown' },
  { key: 'other', value: '1', outcome: 9, returned: 110 },
]

describe('a bounded read', () => {
  const violations = (bound: Bound, version: number) =>
    staleReads([{ key: 'k', bound, invoked: 300, version }], writes)

  test.each<[Bound, version: number, isRight: boolean]>([
    [{ within: 150 }, 3, true],
    [{ within: 150 }, 0, false],
    [{ within: 250 }, 0, true],
    [{ within: 50 }, 3, false],
    [{ within: 50 }, 7, true],
    [{ within: 50 }, 12, true],
    [{ atLeast: 6 }, 3, true],
    [{ atLeast: 6 }, 0, false],
    [{ atLeast: 7 }, 3, false],
    [{ atLeast: 9 }, 7, true],
  ])('with the bound %j may return version %i: %s', (bound, version, isRight) => {
    expect(violations(bound, version)).toHaveLength(isRight ? 0 : 1)
  })

  test('a violation names the bound and the expected version', () => {
    expect(violations({ within: 50 }, 3)).toEqual([
      'a read within 50 ms returned version 3 of k, expected 7 or later',
    ])
  })
})

describe('a key with a time to live', () => {
  const observed = (...reads: readonly [asked: number, exists: boolean][]): KeyObservation => ({
    key: 'm',
    ttl: 1_000,
    asked: 100,
    reads: reads.map(([asked, exists]) => ({ asked, answered: asked + 20, exists })),
  })

  test.each<[string, KeyObservation, string[]]>([
    [
      'may expire when its time is over',
      observed([500, true], [1_200, true], [1_900, false], [2_100, false]),
      [],
    ],
    ['may expire late', observed([9_000, true]), []],
    [
      'must not expire early',
      observed([500, false]),
      ['m was gone 420 ms after it was written, and had 1000 to live'],
    ],
    [
      'must not come back',
      observed([1_200, false], [1_400, true]),
      ['m is there again 180 ms after it was gone'],
    ],
    [
      'may appear in a read that began before it expired',
      observed([1_200, false], [1_210, true]),
      [],
    ],
  ])('%s', (_, seen, problems) => {
    expect(ttlViolations(seen)).toEqual(problems)
  })
})
