import { deepStrictEqual, ok } from 'node:assert'
import { crc32 } from 'node:zlib'
import {
  CHUNK_HEADER,
  encodeChunk,
  encodeSnapshotHeader,
  encodeTrailer,
  HEADER_START,
  TRAILER,
} from '../../../adapters/storage/file/snapshots/snapshotFile.ts'
import {
  openSnapshot,
  verifySnapshot,
} from '../../../adapters/storage/file/snapshots/snapshotReader.ts'
import { pack } from '../../../lib/protocol/batch.ts'
import { CorruptLog, UnknownFormat } from '../../../lib/protocol/errors.ts'
import { initialConfiguration } from '../../../lib/protocol/members.ts'
import { structuredCodec } from '../../../lib/codec.ts'
import { ChunkDecoder } from '../../../node/machines/reducer/chunks.ts'
import { oneFile } from '../oneFile.ts'
import { SAMPLE_STATE } from '../sampleState.ts'
import {
  assertCounts,
  chunksOf,
  joinParts,
  partsOf,
  unlessRefused,
  type Target,
} from '../target.ts'

const META = { index: 7, term: 2, members: initialConfiguration(['a', 'b'], { a: 'there:1' }) }
const POSITION = { logId: 7n, index: META.index, offset: 0 }

/** The parts are the fields of the header, the metadata, a chunk and the trailer of a snapshot's file. */
export const snapshots: Target = {
  seeds() {
    const header = encodeSnapshotHeader({ logId: POSITION.logId, meta: META }).subarray(0, 24)
    const chunk = Buffer.alloc(CHUNK_HEADER + 3, 1)
    encodeChunk(chunk, POSITION)
    const trailer = encodeTrailer({ size: 3, checksum: crc32(chunk.subarray(CHUNK_HEADER)) })
    return [joinParts([header, JSON.stringify(META), chunk, trailer])]
  },
  async check(input) {
    const files = oneFile('snapshot', fileOf(input))
    await unlessRefused([CorruptLog, UnknownFormat], async () => {
      const snapshot = await openSnapshot(files, 'snapshot')
      await verifySnapshot(files, snapshot)
      const { index, term, members } = snapshot.meta
      assertCounts(index, term, snapshot.size)
      const { voters, outgoing = [], learners = [], witnesses = [] } = members
      const isList = (ids: unknown) =>
        Array.isArray(ids) && ids.every((id) => typeof id === 'string')
      ok([voters, outgoing, learners, witnesses].every(isList), 'the members are malformed')
    })
  },
}

function fileOf(input: Buffer): Buffer {
  const [fields, meta = Buffer.of(), chunk = Buffer.of(), trailer = Buffer.of()] = partsOf(
    Buffer.from(input),
  )
  const header = Buffer.alloc(HEADER_START)
  header.writeUInt32LE(meta.copy(header, 32), 24)
  fields.copy(header)
  header.writeUInt32LE(crc32(header.subarray(12)), 8)
  if (chunk.length >= 4) chunk.writeUInt32LE(crc32(chunk.subarray(4)), 0)
  if (trailer.length === TRAILER) trailer.writeUInt32LE(crc32(trailer.subarray(0, 20)), 20)
  return Buffer.concat([header, chunk, trailer])
}

/** Each part is a piece of a state in a snapshot. What decodes can be saved and loaded again. */
export const states: Target = {
  seeds: () =>
    [SAMPLE_STATE, ...Object.values(SAMPLE_STATE)].map((piece) => structuredCodec().encode(piece)),
  async check(input) {
    const bytes = Buffer.from(pack(partsOf(input)))
    // The codec may throw any error.
    const piecesIn = (chunks: readonly Buffer[]) =>
      unlessRefused([Error], () => {
        const decoder = new ChunkDecoder()
        return chunks.flatMap((chunk) => decoder.decode(chunk))
      })
    const [whole, cut] = [await piecesIn([bytes]), await piecesIn(chunksOf(bytes, 7))]
    deepStrictEqual(cut?.length, whole?.length)
    const codec = structuredCodec()
    for (const piece of whole ?? []) codec.decode(codec.encode(piece))
  },
}
