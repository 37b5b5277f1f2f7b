import { expect, it, describe } from 'vitest'
import { Arena } from '../../../../lib/protocol/support/arena.ts'

function partsOf(count: number, size: number): Uint8Array[] {
  const arena = new Arena(64 * 1024)
  return Array.from({ length: count }, (_, i) => {
    arena.reserve(size)
    arena.add(new Uint8Array(size).fill(i))
    return arena.take()
  })
}

it('small parts of an arena share one buffer', () => {
  expect(new Set(partsOf(60, 1000).map(({ buffer }) => buffer)).size).toBe(1)
})

it('an arena wastes no memory on parts of which only one fits into a buffer', () => {
  expect(partsOf(2, 33_000).map(({ buffer }) => buffer.byteLength)).toEqual([33_000, 33_000])
})

const KIB = 1024
const MIB = 1024 * KIB

/** Fills the rest of the slab with one piece, and gives the length of the slab that comes after it. */
function nextSlab(slab: Arena): number {
  slab.end = slab.bytes.length
  slab.take()
  slab.reserve(1)
  return slab.bytes.length
}

describe('a slab', () => {
  it('is as large as all before it together, from 64 KiB to 64 MiB', () => {
    const slab = new Arena()
    const lengths = Array.from({ length: 13 }, () => nextSlab(slab))
    const doubling = [64, 64, 128, 256, 512].map((kib) => kib * KIB)
    expect(lengths).toEqual([...doubling, ...[1, 2, 4, 8, 16, 32, 64, 64].map((mib) => mib * MIB)])
  })

  it('grows for an allocation that is larger than itself', () => {
    const slab = new Arena()
    slab.reserve(100 * KIB)
    expect(slab.bytes.length).toBe(100 * KIB)
  })

  it('is used to its last byte before another one is taken', () => {
    const slab = new Arena()
    slab.reserve(1)
    const { bytes } = slab
    slab.add(new Uint8Array(bytes.length - 2))
    slab.take()
    slab.reserve(2)
    expect(slab.bytes === bytes).toBe(true)
    slab.reserve(3)
    expect(slab.bytes === bytes).toBe(false)
  })

  it('copies only the open allocation when it moves', () => {
    const slab = new Arena()
    slab.reserve(64 * KIB)
    slab.add(Uint8Array.of(1, 2))
    expect(slab.take()).toEqual(Uint8Array.of(1, 2))
    slab.add(Uint8Array.of(3, 4))
    expect(slab.size).toBe(2)
    slab.reserve(80 * KIB)
    expect(slab.bytes.length).toBe(80 * KIB + 2)
    slab.add(Uint8Array.of(5))
    expect(slab.size).toBe(3)
    expect(slab.take()).toEqual(Uint8Array.of(3, 4, 5))
    expect(slab.size).toBe(0)
  })
})

describe('the memory that the latest part of an arena keeps alive', () => {
  function bytesKept(...phases: (readonly [count: number, size: number])[]): number {
    const arena = new Arena()
    let part: Uint8Array = new Uint8Array()
    for (const [count, size] of phases) {
      for (let i = 0; i < count; i++) {
        arena.reserve(size)
        arena.end += size
        part = arena.take()
      }
    }
    return part.buffer.byteLength
  }

  it('stays small however many small parts came before', () => {
    expect(bytesKept([100_000, 200])).toBeLessThan(MIB)
  })

  it('shrinks again after a burst of large parts', () => {
    expect(bytesKept([200, 32 * KIB], [20_000, 200])).toBeLessThan(MIB)
  })

  it('grows to 64 MiB under large parts, also after small ones', () => {
    expect(bytesKept([20_000, 200], [4_000, 32 * KIB])).toBe(64 * MIB)
  })
})
