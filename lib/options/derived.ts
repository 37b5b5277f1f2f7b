// The defaults of times that depend on other options. These options are not checked yet.

import { LONGEST_STALL } from './checks.ts'
import { MIB } from './values.ts'

interface Given {
  readonly electionTimeout?: readonly [min: number, max: number]
  readonly maxCommandBytes?: number
  readonly diskStall?: number
}

export const ELECTION_TIMEOUT = [150, 300] as const

/** With the shortest default timeout this makes a second, which is what etcd waits. */
export const GRACE = 850

/** The default `diskStall`, in longest election timeouts. */
export const STALL_TIMEOUTS = 10

export const LARGEST_COMMAND = 64 * MIB

/** A server copies commands up to this size too fast to miss a heartbeat. */
const SMALL_BYTES = 4 * MIB

/**
 * The default election timeout. It stays the shortest one if the program sets `diskStall`: a longer one could
 * exceed that value, which then would be refused.
 */
export function electionTimeoutFor(given: Given): readonly [number, number] {
  const { maxCommandBytes = 0, diskStall } = given
  const isLarge = maxCommandBytes > SMALL_BYTES && diskStall === undefined
  if (!isLarge) return ELECTION_TIMEOUT
  // A larger `maxCommandBytes` is refused under its own name.
  const bytes = Math.min(maxCommandBytes, LARGEST_COMMAND)
  const shortest = Math.ceil(ELECTION_TIMEOUT[0] + (25 * (bytes - SMALL_BYTES)) / MIB)
  return [shortest, 2 * shortest]
}

export function diskStallFor(given: Given): number {
  const range: unknown = given.electionTimeout ?? electionTimeoutFor(given)
  if (!Array.isArray(range)) return LONGEST_STALL
  return Math.min(STALL_TIMEOUTS * Number(range[1]), LONGEST_STALL)
}
