// @module-tag search
import { crc32 } from 'node:zlib'
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { checksumAfter, checksumOf, cacheChecksum } from '../../../adapters/bytes/checksums.ts'
import { combineChecksums } from '../../../adapters/bytes/combineChecksums.ts'
import { crc32 as chosen, crc32Js, shortCrc32 } from '../../../lib/support/crc32.ts'

describe('checksums', () => {
  it('the checksums of two pieces combine to that of both together', () => {
    const bytes = fc.uint8Array({ maxLength: 70_000 })
    fc.assert(
      fc.property(bytes, bytes, (first, second) => {
        const joined = combineChecksums(crc32(first), crc32(second), second.length)
        expect(joined).toBe(crc32(Buffer.concat([first, second])))
      }),
    )
  })

  it('checksums combine in any grouping, as a checksum that is continued does', () => {
    const pieces = [Buffer.alloc(5_000, 1), Buffer.alloc(1, 2), Buffer.alloc(70_000, 3)]
    const joined = pieces.reduce((crc, piece, i) => {
      return i === 0 ? crc32(piece) : combineChecksums(crc, crc32(piece), piece.length)
    }, 0)
    expect(joined).toBe(crc32(Buffer.concat(pieces)))
    expect(crc32(Buffer.from('rest'), joined)).toBe(
      crc32(Buffer.concat([...pieces, Buffer.from('rest')])),
    )
  })

  it('a checksum is continued with small, large and empty pieces in any order', () => {
    const pieces = [Buffer.alloc(5_000, 1), Buffer.alloc(3, 2), new Uint8Array(new ArrayBuffer(0))]
    fc.assert(
      fc.property(fc.array(fc.constantFrom(...pieces)), (all) => {
        expect(all.reduce(checksumAfter, 0)).toBe(crc32(Buffer.concat(all)))
      }),
    )
  })

  it('the checksum of large bytes is computed once, and never when it was compared before', () => {
    const noted = new Uint8Array(5_000)
    cacheChecksum(noted, 42)
    expect(checksumOf(noted)).toBe(42)
    const computed = new Uint8Array(5_000)
    const crc = checksumOf(computed)
    computed[0] = 1
    expect(checksumOf(computed)).toBe(crc)
  })

  it('the checksum of small bytes is computed each time', () => {
    const bytes = new Uint8Array(100)
    cacheChecksum(bytes, 42)
    expect(checksumOf(bytes)).toBe(crc32(bytes))
  })
})

it('the JavaScript checksum equals that of zlib, in one go or continued', () => {
  const bytes = fc.uint8Array({ maxLength: 1_000 })
  fc.assert(
    fc.property(bytes, bytes, (first, second) => {
      const whole = crc32(Buffer.concat([first, second]))
      expect(crc32Js(second, crc32Js(first))).toBe(whole)
      expect(chosen(second, chosen(first))).toBe(whole)
    }),
  )
})

it.each([0, 1, 255, 256, 257, 5_000])(
  'the checksum for short bytes is that of zlib at %i',
  (length) => {
    const bytes = Buffer.alloc(length, 'rxraft')
    expect(shortCrc32(bytes)).toBe(crc32(bytes))
    expect(shortCrc32(bytes, crc32('before'))).toBe(crc32(`before${bytes.toString()}`))
  },
)
