import { expect, it } from 'vitest'
import { structuredCodec } from '../../../lib/codec.ts'
import { ConsumerPositions } from '../../../node/machines/common/consumerPositions.ts'
import { noFacts } from '../../../node/machines/common/facts.ts'
import { Outbox } from '../../../node/machines/common/outbox.ts'
import { FactsReader, piecesOf } from '../../../node/machines/common/travel.ts'

/** A new cluster has applied one command for each result. By default it has no consumers. */
function outboxAfter(
  results: readonly unknown[],
  positions: ReadonlyMap<string, number> = new Map(),
  commandBytes = 1,
): Outbox {
  const outbox = new Outbox()
  results.forEach((result, i) => {
    const batch = {
      index: i + 1,
      term: 1,
      kind: 'command',
      count: 1,
      bytes: new Uint8Array(commandBytes).fill(i),
    } as const
    outbox.add({
      ...batch,
      version: 0,
      stamp: undefined,
      skipped: [],
      failed: [],
      results: [result],
    })
    outbox.trim(positions, batch.index, Infinity, 0)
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

it.each([
  ['at level 3 has a piece for each parcel', 3, 1],
  ['below level 3 has all parcels in its first piece, for release 0.3', 2, 4],
])('a snapshot %s', (_, seal, mebibytes) => {
  const results = [...'abcd']
  const consumers = new ConsumerPositions({ lastCommand: 4, positions: [['mailer', 0]] })
  const outbox = outboxAfter(results, consumers.positions, 2 ** 20)
  const pieces = [...piecesOf({ ...noFacts(), seal, outbox, consumers })]
  const codec = structuredCodec()
  const encoded = pieces.map((piece) => codec.encode(piece))
  expect(Math.max(...encoded.map(({ length }) => length)) >> 20).toBe(mebibytes)

  const reader = new FactsReader()
  for (const bytes of encoded) if (!reader.isDone) reader.add(codec.decode(bytes))
  expect(reader.isDone).toBe(true)
  expect([...reader.facts(4).outbox.after(0)].flatMap((batch) => batch.results)).toEqual(results)
})

it('waiting results that share their rows stay references, and count as their commands do', () => {
  const rows = Array.from({ length: 10 }, () => ({ text: 'x'.repeat(2 ** 20) }))
  const results = Array.from({ length: 100 }, () => [...rows])
  const outbox = outboxAfter(results, new Map([['mails', 0]]))
  expect([...outbox.after(0)][0]!.results[0]).toBe(results[0])
  expect(outbox.size).toBeLessThan(100_000)
})
