import { expect, it } from 'vitest'
import { Outbox } from '../../../operators/machines/common/outbox.ts'

/** A new cluster without consumers has applied one command for each result. */
function outboxAfter(results: readonly unknown[]): Outbox {
  const outbox = new Outbox()
  results.forEach((result, i) => {
    const batch = {
      index: i + 1,
      term: 1,
      kind: 'command',
      count: 1,
      bytes: Uint8Array.of(i),
    } as const
    outbox.add({
      ...batch,
      version: 0,
      stamp: undefined,
      skipped: [],
      failed: [],
      results: [result],
    })
    outbox.trim(new Map(), batch.index, Infinity)
  })
  return outbox
}

it('the first consumer gets the first results as they were, even if a caller has changed one', () => {
  const receipt = { cents: 5 }
  const outbox = outboxAfter([1, null, receipt, true])
  receipt.cents = 6
  expect([...outbox.after(0)].flatMap(({ results }) => results)).toEqual([
    1,
    null,
    { cents: 5 },
    true,
  ])
})

it.each([
  ['one long text', [1, 'x'.repeat(300_000)]],
  ['many numbers', Array.from({ length: 1_100 }, (_, i) => i)],
])('without a consumer, the outbox gives up the first commits after %s', (_, results) => {
  const outbox = outboxAfter(results)
  expect([outbox.base, outbox.size]).toEqual([results.length, 0])
})
