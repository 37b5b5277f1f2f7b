// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { lastIndexOf, skip, slice, type Batch } from '../../../lib/protocol/batch.ts'
import * as logs from '../../../lib/protocol/log.ts'
import { append, emptyLog, type Log } from '../../../lib/protocol/log.ts'
import type { Position } from '../../../lib/protocol/types.ts'
import { collectGarbage } from '../../support/memory.ts'
import { append as appendMessage } from './harness/messages.ts'
import { follower } from './harness/server.ts'

const KINDS = ['command', 'request', 'noop', 'members', 'withheld'] as const

/** Entries of `size` bytes, which differ by index, term and `salt`. */
function batchOf(index: number, term: number, salt: number, count = 1, size = 4): Batch {
  const bytes = new Uint8Array(count * (4 + size))
  for (let at = 0; at < bytes.length; at += 4 + size)
    bytes.set([size, size >> 8, 0, 0, index, index >> 8, term, salt], at)
  return { index, term, kind: KINDS[salt % KINDS.length]!, count, bytes }
}

const singles = (count: number): Batch[] =>
  Array.from({ length: count }, (_, i) => batchOf(i + 1, 1, 0))

/** A log, and the plain list that it must behave like. */
interface Modelled {
  readonly log: Log
  readonly base: Position
  readonly batches: readonly Batch[]
}

const change = fc.record({
  type: fc.constantFrom('append', 'append', 'append', 'truncate', 'compact'),
  back: fc.constantFrom(1, 1, 1, 2),
  at: fc.noBias(fc.nat(1e6)),
  count: fc.constantFrom(1, 63, 64, 256, 257, 320, 600),
})
type Change = typeof change extends fc.Arbitrary<infer T> ? T : never

function grown({ log, base, batches }: Modelled, { at, count }: Change): Modelled {
  let { lastIndex, lastTerm } = log
  const added = Array.from({ length: count }, (_, i) => {
    const salt = at + i
    const [index, term] = [lastIndex + 1, (lastTerm += Number(salt % 211 === 0))]
    const size = salt % 401 < 2 ? 4096 : 4 + (salt % 5)
    const batch =
      salt % 307 === 0
        ? skip(index, term, 2 ** 32 - 1)
        : batchOf(index, term, salt, 1 + (salt % 3), size)
    lastIndex = lastIndexOf(batch)
    return batch
  })
  return { log: append(log, added), base, batches: [...batches, ...added] }
}

/** An entry at or near the start of some batch, or the base. */
const indexIn = ({ base, batches }: Modelled, at: number): number =>
  (batches[at % (batches.length + 1)]?.index ?? base.index) + (batches.length && at % 2)

function changed(before: Modelled, step: Change): Modelled {
  if (step.type === 'append') return grown(before, step)
  const { log, base, batches } = before
  const index = indexIn(before, step.at)
  if (step.type === 'truncate') {
    const kept = batches.filter((it) => it.index <= index).map((it) => slice(it, 0, index))
    return { log: logs.truncate(log, index), base, batches: kept }
  }
  const last = batches.findLast((it) => lastIndexOf(it) <= index)
  return {
    log: logs.compact(log, index),
    base: last ? { index: lastIndexOf(last), term: last.term } : base,
    batches: batches.filter((it) => lastIndexOf(it) > index),
  }
}

const textOf = (batches: Iterable<Batch>): string =>
  Array.from(batches, ({ index, term, kind, count, bytes }) =>
    [index, term, kind, count, bytes.length, bytes[4], bytes.at(-4), bytes[7]].join(),
  ).join(' ')

const sizeOf = (batches: readonly Batch[]): number =>
  batches.reduce((sum, { bytes }) => sum + bytes.length, 0)

function expectSame(modelled: Modelled, at: number): void {
  const { log, base, batches } = modelled
  const index = Math.min(indexIn(modelled, at), log.lastIndex)
  const after = batches.filter((it) => lastIndexOf(it) > index)
  const upTo = batches.filter((it) => it.index <= index)
  const term = upTo[upTo.length >> 1]?.term ?? base.term
  const agreed = upTo.findLast((it) => it.term <= term)
  const tail = upTo.slice(upTo.length - (upTo.length >> 1))
  const beforeTail = upTo.at(-tail.length - 1)
  expect({
    base: log.base,
    last: [log.lastIndex, log.lastTerm],
    all: textOf(log.batches.slice(0, log.length)),
    read: textOf(logs.read(log, index + 1, Infinity)),
    term: logs.termAt(log, index),
    after: [logs.batchesAfter(log, index), logs.bytesAfter(log, index), logs.bytesAfter(log, 0)],
    ahead: logs.lastIndexAfter(log, index, 100),
    agreed: logs.findConflictByTerm(log, index, term),
    noop: logs.findLastBatch(log, ({ kind }) => kind === 'noop', index)?.index,
    tail: logs.tailStart(log, index, sizeOf(tail) + 256 * tail.length, 256),
  }).toEqual({
    base,
    last: batches.length ? [lastIndexOf(batches.at(-1)!), batches.at(-1)!.term] : [index, term],
    all: textOf(batches),
    read: textOf(after.map((it) => slice(it, index + 1, Infinity))),
    term: upTo.at(-1)?.term ?? base.term,
    after: [after.length, sizeOf(after), sizeOf(batches)],
    ahead: after[99] ? lastIndexOf(after[99]) : log.lastIndex,
    agreed: Math.min(index, agreed ? lastIndexOf(agreed) : base.index),
    noop: upTo.findLast(({ kind }) => kind === 'noop')?.index,
    tail: Math.min(index, beforeTail ? lastIndexOf(beforeTail) : base.index),
  })
}

describe('a long log', () => {
  it('behaves like a list of its batches, whatever happens to its other windows', () => {
    const first: Modelled = { log: emptyLog(), base: { index: 0, term: 0 }, batches: [] }
    fc.assert(
      fc.property(fc.array(change, { minLength: 8, maxLength: 8 }), (steps) => {
        const all = [first]
        for (const step of steps) all.push(changed(all.at(-step.back) ?? first, step))
        all.forEach((modelled, i) => expectSame(modelled, steps.at(-i)!.at))
      }),
      { numRuns: Number(process.env['LOG_RUNS'] ?? 12), endOnFailure: true },
    )
  })

  it('can be cut and compacted at each batch around the end of a block', () => {
    const batches = singles(600)
    const whole = { log: append(emptyLog(), batches), base: { index: 0, term: 0 }, batches }
    for (const at of [254, 255, 256, 510, 511, 512]) {
      for (const type of ['truncate', 'compact'] as const) {
        const step = { type, at, back: 1, count: 320 } as const
        const cut = changed(whole, step)
        expectSame(cut, at)
        expectSame(grown(cut, step), at)
      }
    }
  })

  it('gives the bytes of each batch back', () => {
    const batches = Array.from({ length: 400 }, (_, i) => batchOf(i + 1, 1, i, 1, 4 + (i % 9)))
    expect(logs.read(append(emptyLog(), batches), 1, 400)).toEqual(batches)
  })

  it('keeps a large batch as it is', () => {
    const large = batchOf(301, 1, 0, 1, 4096)
    const later = Array.from({ length: 400 }, (_, i) => batchOf(302 + i, 1, 0))
    const log = append(emptyLog(), [...singles(300), large, ...later])
    expect(logs.read(log, 301, 301)[0]).toBe(large)
  })

  it('takes a few bytes of heap for a small batch, and holds none of the buffers that older ones came in', () => {
    const count = 40_000
    const used = (): NodeJS.MemoryUsage => (
      collectGarbage(),
      collectGarbage(),
      process.memoryUsage()
    )
    const before = used()
    let log = emptyLog()
    for (let index = 1, slab = new Uint8Array(); index <= count; index++) {
      if (index % 100 === 1) slab = new Uint8Array(65_536)
      log = append(log, [
        { index, term: 1, kind: 'command', count: 1, bytes: slab.subarray(0, 40) },
      ])
    }
    const after = used()
    expect((after.heapUsed - before.heapUsed) / log.length).toBeLessThan(30)
    expect((after.arrayBuffers - before.arrayBuffers) / log.length).toBeLessThan(70)
  })

  it('reaches the state machine in steps, as that reports its progress', () => {
    const server = follower({ term: 1 })
    const first = server.receive('b', appendMessage(1, [0, 0], singles(9000), 9000))
    expect(first.committed).toHaveLength(8192)
    const applied = (index: number) => server.take({ type: 'applied', index, batches: [] })
    expect(applied(500).committed).toHaveLength(500)
    expect(applied(8692).committed.at(-1)?.index).toBe(9000)
  })
})
