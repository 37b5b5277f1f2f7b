// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { pack } from '../../../../lib/protocol/batch.ts'
import { BatchBuilder } from '../../../../node/calls/proposals/batchBuilder.ts'

const bytes = (length: number, value = length) => new Uint8Array(length).fill(value)

/** `toEqual` walks large arrays byte by byte. */
const isSame = (a: Uint8Array, b: Uint8Array) => Buffer.compare(a, b) === 0

describe('BatchBuilder', () => {
  it('BatchBuilder packs commands of any size like `pack`', () => {
    const payloads = fc.array(fc.uint8Array({ maxLength: 300 }), { maxLength: 20 })
    fc.assert(
      fc.property(fc.array(payloads, { maxLength: 5 }), (batches) => {
        const packer = new BatchBuilder()
        for (const batch of batches) {
          for (const payload of batch) packer.add(payload)
          expect(packer.size).toBe(pack(batch).length)
          expect(packer.finish()).toEqual(pack(batch))
        }
      }),
      { numRuns: 50 },
    )
  })

  it('BatchBuilder can get new memory in the middle of a batch', () => {
    const packer = new BatchBuilder()
    const large = [bytes(200_000, 1), bytes(100_000, 2), bytes(300_000, 3), bytes(0)]
    for (const payload of large) packer.add(payload)
    expect(isSame(packer.finish(), pack(large))).toBe(true)
  })

  it('BatchBuilder never changes a finished batch', () => {
    const packer = new BatchBuilder()
    const taken = Array.from({ length: 2000 }, (_, i) => {
      packer.add(bytes(i % 700, i % 256))
      return packer.finish()
    })
    const written = taken.filter((batch, i) => !isSame(batch, pack([bytes(i % 700, i % 256)])))
    expect(written).toEqual([])
  })

  it('BatchBuilder copies commands, so that callers can reuse their memory', () => {
    const packer = new BatchBuilder()
    const command = bytes(3, 7)
    packer.add(command)
    command.fill(9)
    expect(packer.finish()).toEqual(pack([bytes(3, 7)]))
  })

  it('BatchBuilder uses one allocation for many small batches', () => {
    const packer = new BatchBuilder()
    packer.add(bytes(10))
    const first = packer.finish()
    packer.add(bytes(10))
    expect(packer.finish().buffer).toBe(first.buffer)
  })
})
