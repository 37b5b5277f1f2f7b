import { CHUNK_RULE } from '../../../../lib/contracts/draft.ts'
import { crc32 } from '../../../../lib/support/crc32.ts'
import type { DiskRequest, WriteChunk } from '../../../../lib/protocol/storage.ts'
import type { SnapshotMeta } from '../../../../lib/protocol/types.ts'
import { chunksOf, mark, read, snapshotAt, snapshotIn, someBytes, write } from './chunks.ts'
import { batch, reopen, run, save } from './run.ts'
import type { MakeStorage } from './makeStorage.ts'
import { initialConfiguration } from '../../../../lib/protocol/members.ts'
import { assertAtMost, assertEqual, assertFields, assertInvariantError } from '../assertions.ts'
import { forSeeds, type Law } from '../law.ts'

/** What every storage owes a snapshot (§7). */
export function snapshotLaws(it: Law, make: MakeStorage): void {
  writeLaws(it, make)
  replacementLaws(it, make)
  refusalLaws(it, make)
  readLaws(it, make)
  orderLaws(it, make)
}

/** A snapshot of several chunks. */
const LARGE = 700_000

/** Starts a node, does this work, and stops it. */
async function withNode<T>(make: MakeStorage, work: (node: ReturnType<typeof run>) => Promise<T>) {
  const storage = await make()
  const node = run(storage)
  await node.restored()
  try {
    return { result: await work(node), storage }
  } finally {
    node.stop()
  }
}

function writeLaws(it: Law, make: MakeStorage): void {
  const large = someBytes(LARGE)

  it('keeps a snapshot that arrived in chunks, with all of its metadata', async () => {
    const addresses = { later: 'there:7' }
    const members = {
      ...initialConfiguration(['a', 'ü'], addresses),
      index: 7,
      learners: ['later'],
    }
    const its: SnapshotMeta = { ...mark(9, 3), members }
    const { result, storage } = await withNode(make, (node) => write(node, chunksOf(its, large)))
    assertEqual(result, { type: 'chunkWritten', index: 9, end: large.length, isLast: true })
    assertEqual((await reopen(storage)).snapshot, its)
    assertEqual(Buffer.from(large).equals((await snapshotIn(storage, 9))!), true)
  })

  it('reports the progress after each chunk', () =>
    withNode(make, async (node) => {
      await write(node, chunksOf(mark(9, 3), someBytes(10), [4]))
      const ends = node.pieces.map(
        (piece) => piece.type === 'chunkWritten' && [piece.end, piece.isLast],
      )
      assertEqual(ends, [
        [4, false],
        [8, false],
        [10, true],
      ])
    }))

  it('keeps a snapshot of any length, in chunks of any length', () =>
    forSeeds(12, async (random) => {
      const length = random.pick([
        random.whole(0, 2),
        random.whole(262_000, 262_300),
        random.whole(0, 900_000),
      ])
      const sizes = Array.from({ length: random.whole(1, 4) }, () =>
        random.whole(1 + Math.floor(length / 30), 400_000),
      )
      const bytes = someBytes(length, sizes[0])
      const sum = random.is(0.5) ? crc32(bytes) : undefined
      const storage = await make()
      const node = run(storage)
      const chunks = chunksOf(mark(5, 2), bytes, sizes).map((chunk) => ({
        ...chunk,
        checksum: sum,
      }))
      assertFields(await write(node, chunks), { type: 'chunkWritten', end: length })
      const [now] = [await read(node, 5)]
      assertEqual([bytes.length, crc32(bytes)], [now!.bytes.length, now!.checksum])
      node.stop()
      assertEqual(Buffer.from(bytes).equals((await snapshotIn(storage, 5))!), true)
    }))
}

function replacementLaws(it: Law, make: MakeStorage): void {
  const large = someBytes(LARGE)

  it('returns the newest snapshot only', async () => {
    const storage = await make()
    await snapshotAt(storage, 5, 2, large)
    await snapshotAt(storage, 9, 2, someBytes(50, 1))
    assertEqual((await reopen(storage)).snapshot, mark(9, 2))
    assertEqual(await snapshotIn(storage, 5), undefined)
    assertEqual(await snapshotIn(storage, 9), Buffer.from(someBytes(50, 1)))
  })

  it('may replace a snapshot of the same entry', async () => {
    const storage = await make()
    await snapshotAt(storage, 5, 2, large)
    await snapshotAt(storage, 5, 2, someBytes(50, 1))
    assertEqual(await snapshotIn(storage, 5), Buffer.from(someBytes(50, 1)))
  })

  it('keeps the old snapshot while it writes a new one, and drops an incomplete one when the node stops', async () => {
    const storage = await make()
    await snapshotAt(storage, 5, 2, large)
    const node = run(storage)
    const chunks = chunksOf(mark(9, 2), someBytes(700_000, 1))
    await write(node, chunks.slice(0, -1))
    assertEqual((await read(node, 5))!.checksum, crc32(large))
    assertEqual(await read(node, 9), undefined)
    node.stop()
    assertEqual((await reopen(storage)).snapshot, mark(5, 2))
    const after = run(storage)
    await after.restored()
    after.save$.next(chunks.at(-1)!)
    assertInvariantError(await after.ended())
  })

  it('starts a new snapshot with a chunk at offset 0, and drops an incomplete one', () =>
    withNode(make, async (node) => {
      await write(node, chunksOf(mark(9, 2), large).slice(0, 3))
      await write(node, chunksOf(mark(8, 2), large).slice(0, 3))
      await write(node, chunksOf(mark(8, 2), someBytes(30, 3), [7]))
      assertEqual((await read(node, 8))!.bytes, Buffer.from(someBytes(30, 3)))
    }))
}

function refusalLaws(it: Law, make: MakeStorage): void {
  const large = someBytes(LARGE)

  it('refuses a snapshot with a wrong checksum, and keeps the old one [F18]', async () => {
    const { storage } = await withNode(make, async (node) => {
      await write(node, chunksOf(mark(5, 2), large))
      const wrong = chunksOf(mark(9, 2), large, [300_000], crc32(large) ^ 1)
      assertEqual(await write(node, wrong), { type: 'chunkRefused', index: 9 })
      assertEqual(await read(node, 9), undefined)
      assertEqual((await read(node, 5))!.checksum, crc32(large))
      assertFields(await write(node, chunksOf(mark(9, 2), large)), { isLast: true })
    })
    assertEqual((await reopen(storage)).snapshot, mark(9, 2))
  })

  const [first, second, third] = chunksOf(mark(9, 2), large) as [WriteChunk, WriteChunk, WriteChunk]
  const cases: [string, DiskRequest[]][] = [
    ['that follows nothing', [second]],
    ['after a gap', [first, third]],
    ['again', [first, second, second]],
    ['of another entry', [first, { ...second, mark: mark(10, 2) }]],
    ['of another term', [first, { ...second, mark: mark(9, 3) }]],
    ['behind a last one', [...chunksOf(mark(9, 2), someBytes(4), [2]), { ...second, offset: 4 }]],
    ['of a snapshot older than the newest', [{ ...first, mark: mark(4, 2) }]],
    ['of the same entry in another term', [{ ...first, mark: mark(5, 3) }]],
  ]
  for (const [what, chunks] of cases) {
    it(`refuses a chunk ${what} [bug 38]`, async () => {
      const storage = await make()
      await snapshotAt(storage, 5, 2, someBytes(30))
      const node = run(storage)
      await node.restored()
      for (const request of chunks) node.save$.next(request)
      assertInvariantError(await node.ended())
      assertAtMost(node.pieces.length, chunks.length - 1)
    })
  }
}

function readLaws(it: Law, make: MakeStorage): void {
  const large = someBytes(LARGE)

  it('reads from any offset, in chunks of limited length', () =>
    withNode(make, async (node) => {
      await write(node, chunksOf(mark(5, 2), large, [1_000_000]))
      for (const offset of [0, 1, 262_111, 262_112, 262_144, 699_999, 700_000]) {
        const found = (await read(node, 5, offset))!
        assertEqual(Buffer.from(large.subarray(offset)).equals(found.bytes), true)
        assertEqual(found.checksum, crc32(large))
        for (const part of found.parts) assertAtMost(part.length, 256 * 1024)
      }
    }))

  it('returns the same bytes wherever a chunk begins', () =>
    withNode(make, async (node) => {
      const chunks = chunksOf(mark(5, 2), someBytes(300), [100])
      await write(
        node,
        chunks.map((chunk) => ({ ...chunk, checksum: undefined })),
      )
      for (const offset of [0, 1]) {
        if ((await read(node, 5, offset))?.bytes.equals(someBytes(300).subarray(offset))) continue
        throw new Error(`a read from byte ${offset} differs from what was written. ${CHUNK_RULE}`)
      }
    }))

  it('returns nothing beyond the end, and nothing of a missing snapshot', () =>
    withNode(make, async (node) => {
      assertEqual(await read(node, 5), undefined)
      await write(node, chunksOf(mark(5, 2), someBytes(10)))
      assertEqual(await read(node, 5, 11), undefined)
      assertEqual(await read(node, 4), undefined)
      assertEqual(await read(node, 6), undefined)
    }))
}

function orderLaws(it: Law, make: MakeStorage): void {
  const large = someBytes(LARGE)

  it('answers saves and chunks in their order', () =>
    withNode(make, async (node) => {
      const chunks = chunksOf(mark(1, 1), large, [50_000])
      chunks.forEach((chunk, i) => {
        node.save$.next(chunk)
        node.save$.next(save(i + 1, 1, 'a', batch(i + 1, 1, ['x'])))
      })
      await node.acknowledged(chunks.length)
      await node.answered(chunks.length)
      assertEqual(
        node.saved.map(({ sequence }) => sequence),
        chunks.map((_, i) => i + 1),
      )
      const ends = node.pieces.map((piece) => piece.type === 'chunkWritten' && piece.end)
      assertEqual(
        ends,
        chunks.map(({ offset, bytes }) => offset + bytes.length),
      )
    }))

  it('completes after the last answer when its source completes', async () => {
    const node = run(await make(), chunksOf(mark(1, 1), large, [50_000]))
    node.save$.complete()
    assertEqual(await node.ended(), undefined)
    assertFields(node.pieces.at(-1), { type: 'chunkWritten', isLast: true })
  })

  it('accepts a chunk while it emits an answer, and before it has loaded', async () => {
    const storage = await make()
    const chunks = chunksOf(mark(1, 1), large, [50_000])
    const node = run(storage, chunks.slice(0, 1))
    for (const [i, chunk] of chunks.entries()) {
      if (i > 0) node.save$.next(chunk)
      await node.answered(i + 1)
    }
    node.stop()
    assertEqual((await reopen(storage)).snapshot, mark(1, 1))
  })

  it('emits nothing after it is unsubscribed', async () => {
    const storage = await make()
    const node = run(storage, chunksOf(mark(1, 1), large, [50_000]))
    await node.answered(3)
    node.stop()
    const count = node.events.length
    const { snapshot } = await reopen(storage)
    assertEqual(node.events.length, count)
    if (snapshot !== undefined) assertEqual(snapshot, mark(1, 1))
  })
}
