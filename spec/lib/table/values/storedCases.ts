import assert from 'node:assert/strict'
import { structuredCodec } from '../../../../lib/codec.ts'
import { ResultReader, ResultWriter, type StoredValue } from '../../../../lib/results/stored.ts'
import { Table } from '../../../../lib/table/index.ts'
import { ConsumerPositions } from '../../../../node/machines/common/consumerPositions.ts'
import { noFacts, record, type Facts } from '../../../../node/machines/common/facts.ts'
import { piecesOf, rowOf } from '../../../../node/machines/common/travel.ts'
import { decodeWaiting } from '../../../../node/machines/common/waiting.ts'
import { countReads, eachOf, numbered, type Cases } from './support.ts'
import { resultsOf, ROWS, SERIES, textOf } from './versions.ts'

const codec = structuredCodec()

const sizeOf = (value: unknown): number => codec.encode(value).length

function write(results: readonly unknown[]): StoredValue[] {
  const writer = new ResultWriter(4)
  return results.map((result) => writer.encode(result))
}

function read(stored: readonly StoredValue[]): unknown[] {
  const reader = new ResultReader()
  return stored.map((one) => reader.decode(one))
}

const assertSame = (actual: readonly unknown[], expected: readonly unknown[]): void =>
  assert.ok(textOf(actual) === textOf(expected), 'the results differ')

/** Checks that the results return from about the bytes of `whole`, and returns their copies. */
function assertStored(results: readonly unknown[], whole = results[0]): unknown[] {
  const stored = write(results)
  assert.ok(sizeOf(stored) < 1.5 * sizeOf(whole), `${sizeOf(stored)} bytes`)
  const copies = read(stored)
  assertSame(copies, results)
  return copies
}

/** Facts with these results in a session, and in the outbox of a consumer. */
function factsWith(results: readonly unknown[], seal: number, commandBytes = 1): Facts {
  const consumers = new ConsumerPositions({ lastCommand: 0, positions: [['mailer', 0]] })
  const facts = { ...noFacts(), seal, consumers }
  const session = { index: 1, term: 1 }
  facts.sessions.open(session, { sessions: 1, results: 100, entries: 100 })
  facts.outbox.added = []
  results.forEach((result, sequence) => {
    const applied = { index: sequence + 2, term: 1, ok: true, result } as const
    const bytes = new Uint8Array(commandBytes)
    const batch = { index: applied.index, term: 1, kind: 'command', count: 1, bytes } as const
    facts.sessions.storeResult({ session, sequence }, applied)
    record(facts, { batch, results: [applied] }, undefined, Infinity)
  })
  return facts
}

const waitingOf = (facts: Facts): Uint8Array =>
  rowOf(facts, { first: 2, last: 99, failed: [] }).waiting!

export const storedCases: Cases = {
  ...eachOf(SERIES, 'stored results with %s return exactly, and are stored small again', (of) => {
    const copies = assertStored(resultsOf(of, 50))
    assertStored(copies)
    // A restart has given the state a copy of its own.
    assertStored([...copies, of.next(codec.decode(codec.encode(copies.at(-1))), 50)])
  }),

  'stored results read only the changed rows, in any order and also when restored'() {
    const results = resultsOf(SERIES['added rows']!, 400)
    for (const [first, ...later] of [results, read(write(results))]) {
      const reads = countReads(...(later.slice(0, -1) as object[]))
      write([later.at(-1), first, ...later])
      assert.ok(reads.count <= later.length, `${reads.count} reads`)
    }
  },

  'stored results find each of many tables that began as one'() {
    const empty = Table.empty<number, string>()
    const rooms = Array.from({ length: 20 }, (_, room) =>
      [...numbered(300).keys()].reduce((rows, n) => rows.with(n, `${room} ${n}`), empty),
    )
    assertStored([rooms, rooms.map((rows) => rows.without(1))])
  },

  'stored results find a large table behind many small ones'() {
    const large = numbered(2000)
    const small = Array.from({ length: 20 }, (_, n) => Table.from([[n, n]]))
    assertStored([large, small, Table.from(large)])
  },

  'stored results keep the order of fields, undefined fields and the indexes'() {
    const table = numbered(100) as Table<number, { n: number; a?: number | undefined }>
    const rows = [{ n: 1, a: 1 }, { a: 1, n: 1 }, { n: 1 }, { n: 1, a: undefined }]
    const results = rows.map((row) => Table.from(table.with(1, row)))
    results.push(Table.from(table, { indexes: ['n'] }))
    assertSame(read(write(results)), results)
  },

  'stored results have an unrelated table whole'() {
    const other = Table.from([...numbered(100)].map(([n, row]) => [`key ${n}`, row]))
    assert.equal(sizeOf(write([numbered(100), other])[1]), sizeOf(write([other])[0]))
  },

  'stored results stay small beside one that cannot be encoded'() {
    const results = resultsOf(SERIES['added rows']!, 20)
    const unfit = Table.from([[1, new Array<unknown>(2 ** 21)]])
    const reads = countReads(...(results.slice(1) as object[]))
    const waiting = waitingOf(factsWith([[results[0], unfit], ...results], 4))
    assert.ok(reads.count < ROWS, `${reads.count} reads`)
    assert.ok(waiting.length < 1.5 * sizeOf(results[0]), `${waiting.length} bytes`)
    const [lost, ...batches] = decodeWaiting(waiting)
    assert.deepEqual(lost!.lost, [2])
    assertSame(
      batches.flatMap((batch) => batch.results),
      results,
    )
  },

  ...eachOf({ 'level 3': 3, 'level 4': 4 }, 'stored results have the format of %s', (seal) => {
    const results = resultsOf(SERIES['added rows']!, 10)
    const facts = factsWith(results, seal)
    const [first, ...sessions] = piecesOf(facts)
    const parcel = factsWith(results, seal, 105_000).outbox.piece(0).parcels![0]!
    const sizes = [sizeOf(first), sizeOf(sessions), waitingOf(facts).length]
    for (const size of [...sizes, parcel.bytes.length - 1_050_000]) {
      const tables = size / sizeOf(results[0])
      assert.ok(seal === 4 ? tables < 1.5 : tables > 5, `the size of ${tables} tables`)
    }
  }),
}
