import { describe, expect, it } from 'vitest'
import { pack } from '../../../lib/protocol/batch.ts'
import { compareOutcomes } from '../../../lib/protocol/comparison/findings.ts'
import { hashValue } from '../../../lib/protocol/comparison/hashValue.ts'
import { readNote } from '../../../lib/protocol/additions/notes/notes.ts'
import {
  addFailures,
  NO_OUTCOMES,
  outcomesAfter,
  outcomesSince,
} from '../../../lib/protocol/comparison/state/outcomes.ts'
import { NO_FINDING } from '../../../lib/protocol/comparison/state/comparison.ts'
import type { Forward } from '../../../lib/protocol/messages.ts'

it('the digest of failures is a format', () => {
  const outcomes = addFailures(NO_OUTCOMES, [3, 2 ** 32 + 3])
  expect(outcomesAfter(outcomes, 2 ** 33).digest).toMatchInlineSnapshot(`742126080`)
})

it('servers whose digests begin at different entries keep a conflict that has left their lists', () => {
  const [own, other] = [addFailures(NO_OUTCOMES, [3, 12, 15]), addFailures(outcomesSince(10), [12])]
  const equal = compareOutcomes(NO_FINDING, [own, other], 14, 0)
  expect([equal.agreed, equal.conflict]).toEqual([14, undefined])
  const found = compareOutcomes(equal, [own, other], 20, 0)
  const later = compareOutcomes(found, [outcomesAfter(own, 30), other], 40, 0)
  expect(later.conflict).toMatchObject({ index: 15, own: 'failed', other: 'succeeded' })
})

it.each([
  '',
  'null',
  '{"type":"later"}',
  '{"type":"report"}',
  '{"type":"barrier","ticket":"1}"}',
  '{"type":"fetch","after":0,"index":1,"offset":-1}',
])('the note %j is ignored', (text) => {
  const bytes = pack([new TextEncoder().encode(text), new Uint8Array()])
  expect(readNote({ count: 2, bytes } as Forward)).toBeUndefined()
})

describe('the hash of a state', () => {
  it('differs for different values', () => {
    const values = [
      0,
      '0',
      0n,
      null,
      undefined,
      [],
      {},
      [0, 1],
      [1, 0],
      [[0], 1],
      { a: 0, b: 1 },
      { a: 1, b: 0 },
      new Map([[0, 1]]),
      new Map([[1, 0]]),
      new Set([0, 1]),
      new Date(0),
      new Date(1),
      Uint8Array.of(0),
      Uint8Array.of(0, 0),
    ]
    expect(new Set(values.map((value) => hashValue(value))).size).toBe(values.length)
  })

  it('ignores the order of fields, shared references and texts of errors, and ends in a circle', () => {
    const shared = [1]
    const one = { a: shared, b: shared, bytes: Buffer.of(1), error: new Error('x'), self: {} }
    const other = { self: {}, error: new Error('y'), bytes: Uint8Array.of(1), b: [1], a: [1] }
    for (const value of [one, other]) value.self = value
    expect(hashValue(one)).toBe(hashValue(other))
  })
})
