import { compareKeys } from './keys.ts'
import type { Key } from './types.ts'

/** The keys of the latest changes of a table. It holds no rows, so it keeps no old table in memory. */
export interface Trail {
  readonly key?: Key
  readonly before?: Trail
  readonly length: number
}

/** A longer trail begins anew, and its readers compare the trees once. */
const MAX_LENGTH = 4096

/** Each beginning is an object of its own, because it stands for one table. */
export const newTrail = (): Trail => ({ length: 0 })

export const extendTrail = (before: Trail, key: Key): Trail =>
  before.length === MAX_LENGTH ? newTrail() : { key, before, length: before.length + 1 }

/** Returns the keys that were written between two tables, in order. `undefined` if the trail does not reach back. */
export function keysBetween(earlier: Trail, later: Trail): readonly Key[] | undefined {
  const keys: Key[] = []
  let trail = later
  for (; trail.length > earlier.length; trail = trail.before!) keys.push(trail.key!)
  if (trail !== earlier) return undefined
  return keys.sort(compareKeys).filter((key, i) => i === 0 || compareKeys(keys[i - 1]!, key) !== 0)
}
