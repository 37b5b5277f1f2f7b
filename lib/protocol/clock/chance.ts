import type { Stamp } from '../entries/stamps.ts'
import type { Index } from '../types.ts'

/**
 * Returns the random numbers of one entry, from 0 to below 1. Each call begins the same sequence again. The generator is
 * SFC32, which is not cryptographic. Logs replay with it: never change a number that it returns.
 */
export function randomAt(stamp: Stamp, index: Index): () => number {
  // Most commands draw nothing.
  let next: (() => number) | undefined
  return () => {
    next ??= generator(stamp, index)
    return ((next() >>> 11) * 2 ** 32 + (next() >>> 0)) / 2 ** 53
  }
}

/** After this many rounds, the sequences of neighbouring entries have nothing in common. */
const MIXING_ROUNDS = 18

function generator({ seed }: Stamp, index: Index): () => number {
  const word = (i: number): number => parseInt(seed.slice(8 * i, 8 * i + 8), 16)
  let [a, b, c, counter] = [word(0) ^ index, word(1) ^ (index / 2 ** 32), word(2), word(3)]
  const next = (): number => {
    const sum = (a + b + counter++) | 0
    a = b ^ (b >>> 9)
    b = (c + (c << 3)) | 0
    c = (((c << 21) | (c >>> 11)) + sum) | 0
    return sum
  }
  for (let round = 0; round < MIXING_ROUNDS; round++) next()
  return next
}
