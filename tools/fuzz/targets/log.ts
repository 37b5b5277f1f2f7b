import { ok } from 'node:assert'
import { crc32 } from 'node:zlib'
import { readLog } from '../../../adapters/storage/file/log/readLog.ts'
import {
  encodeRecord,
  readRecord,
  RECORD_HEADER,
  recordLength,
} from '../../../adapters/storage/file/log/record.ts'
import {
  encodeHeader,
  SEGMENT_HEADER,
  segmentName,
} from '../../../adapters/storage/file/log/segment.ts'
import { isPacked, lastIndexOf, noop, pack, skip, type Batch } from '../../../lib/protocol/batch.ts'
import { CorruptLog, UnknownFormat } from '../../../lib/protocol/errors.ts'
import { encodeMembers, initialConfiguration } from '../../../lib/protocol/members.ts'
import type { Save } from '../../../lib/protocol/storage.ts'
import { oneFile } from '../oneFile.ts'
import { assertCounts, joinParts, partsOf, unlessRefused, type Target } from '../target.ts'

const FIRST = { logId: 7n, segment: 1, offset: SEGMENT_HEADER, sequence: 1 }

/** The parts are the header of a segment, the bodies of its records, and the bytes after them. What loads is a whole log. */
export const log: Target = {
  seeds() {
    const header = encodeHeader({ number: 1, logId: 7n, firstSequence: 1, cluster: 'c' })
    const members = pack([encodeMembers({ ...initialConfiguration(['a', 'b']), index: 2 })])
    const bytes = pack([Uint8Array.of(1), Uint8Array.of(2, 3)])
    const commands: Batch = { index: 3, term: 1, kind: 'command', count: 2, bytes }
    const bodies = [
      bodyOf(1, [noop(1, 1), { index: 2, term: 1, kind: 'members', count: 1, bytes: members }]),
      bodyOf(1, [commands]),
      bodyOf(2, [{ ...commands, index: 4, term: 2 }, skip(6, 2, 100)]),
      bodyOf(3, [noop(1, 3)], { reset: { index: 0, term: 0 } }),
    ]
    const torn = recordOf(bodies[1]!, SEGMENT_HEADER, 1).subarray(0, 60)
    return [
      joinParts([header.subarray(0, 48), torn]),
      ...[2, 3, 4].map((count) =>
        joinParts([header.subarray(0, 48), ...bodies.slice(0, count), '']),
      ),
    ]
  },
  async check(input) {
    const files = oneFile(segmentName(1), segmentOf(input))
    const loaded = await unlessRefused([CorruptLog, UnknownFormat], () => readLog(files, 'log'))
    if (loaded === undefined) return
    assertCounts(loaded.state.term, loaded.state.lastIndex)
    let last = 0
    for (const batch of loaded.batches) {
      ok(batch.index === last + 1, 'the log has a gap')
      ok(isPacked(batch.bytes, batch.count, batch.kind), 'a batch does not hold its entries')
      last = lastIndexOf(batch)
    }
  },
}

function bodyOf(term: number, batches: Batch[], more: Partial<Save> = {}): Buffer {
  const save: Save = { type: 'save', sequence: 1, term, vote: 'a', batches, ...more }
  const bytes = Buffer.alloc(1024)
  encodeRecord(bytes, FIRST, save, [save])
  return readRecord(bytes, 0)!.body
}

function segmentOf(input: Buffer): Buffer {
  const [start, ...bodies] = partsOf(input)
  const tail = bodies.splice(-1)
  let bytes = Buffer.alloc(SEGMENT_HEADER)
  start.copy(bytes)
  bytes.writeUInt32LE(crc32(bytes.subarray(12)), 8)
  for (const [i, body] of bodies.entries())
    bytes = Buffer.concat([bytes, recordOf(body, bytes.length, i + 1)])
  return Buffer.concat([bytes, ...tail, Buffer.alloc(1024)])
}

/** Puts the body between the header and the trailer of an empty record. */
function recordOf(body: Buffer, offset: number, sequence: number): Buffer {
  const empty = Buffer.alloc(recordLength(0))
  encodeRecord(empty, { ...FIRST, offset, sequence }, undefined, [])
  const padding = Buffer.alloc(recordLength(body.length) - empty.length - body.length)
  const [header, trailer] = [empty.subarray(0, RECORD_HEADER), empty.subarray(RECORD_HEADER)]
  const bytes = Buffer.concat([header, body, padding, trailer])
  bytes.writeUInt32LE(body.length, 44)
  bytes.writeUInt32LE(crc32(bytes.subarray(12, RECORD_HEADER)), 8)
  bytes.writeUInt32LE(crc32(bytes.subarray(8)), 4)
  return bytes
}
