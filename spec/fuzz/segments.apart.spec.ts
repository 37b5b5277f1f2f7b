// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { decodeBody, readHeader, readRecord } from '../../adapters/storage/file/log/record.ts'
import { runsOf } from '../support/searches.ts'

describe('damaged records', () => {
  const bytes = fc.uint8Array({ maxLength: 300 })

  it('random bytes are no record, and checking them allocates no memory [F53] [F54]', () => {
    fc.assert(
      fc.property(bytes, fc.nat(310), (noise, at) => {
        const buffer = Buffer.from(noise)
        // A valid start, and a length far beyond the end of the file.
        if (buffer.length >= at + 48) {
          buffer.writeUInt32LE(0x65527872, at)
          buffer.writeUInt32LE(0xffff_ffff, at + 44)
        }
        expect(readRecord(buffer, at)).toBeUndefined()
        expect(() => readHeader(buffer, at)).not.toThrow()
      }),
      { numRuns: runsOf(2_000) },
    )
  })

  it('a record with a random body is decoded, or gives a RangeError, and is never longer than its bytes [F53] [F55]', () => {
    fc.assert(
      fc.property(bytes, fc.constantFrom(undefined, 1, 2), (noise, type) => {
        const body = Buffer.from(noise)
        if (type !== undefined && body.length > 0) body[0] = type
        try {
          const { batches } = decodeBody(body)
          const taken = batches.reduce((sum, batch) => sum + batch.bytes.length, 0)
          expect(taken).toBeLessThanOrEqual(body.length)
          for (const batch of batches) expect(batch.bytes.buffer).toBe(body.buffer)
        } catch (error) {
          expect(error).toBeInstanceOf(RangeError)
        }
      }),
      { numRuns: runsOf(3_000) },
    )
  })
})
