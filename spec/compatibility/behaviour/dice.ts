import { seeded } from '../../../extensions/testing/seeded.ts'

export type Dice = ReturnType<typeof diceOf>

export function diceOf(seed: number) {
  const random = seeded(Math.imul(seed, 0x9e3779b1))
  const below = (limit: number): number => Math.floor(random() * limit)
  return {
    below,
    chance: (share: number): boolean => random() < share,
    pick: <const T extends readonly unknown[]>(...values: T): T[number] =>
      values[below(values.length)],
    some: <T>(most: number, make: () => T): T[] => Array.from({ length: 1 + below(most) }, make),
  }
}
