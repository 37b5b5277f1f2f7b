import { expect, it } from 'vitest'
import { Arena } from '../../lib/arena.ts'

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
