/**
 * The clock that all processes of a test run share. It runs only as fast as the host serves them:
 * it stands while the host or its disk does, and slows down while threads wait for a core.
 */
import { readSync } from 'node:fs'
import type { Lost } from './time.ts'

/** The timekeeper writes a reading to the clock's file at this interval. */
export const TURN_MS = 50

/** The most that the time between two readings counts for. */
const LONGEST_TURN_MS = 100

export interface Reading {
  /** In `hostTime()`. */
  readonly at: number
  /** The milliseconds that were lost until then. */
  readonly lost: number
  /** The rate of the clock from then on, up to 1. */
  readonly rate: number
}

const hrtime = process.hrtime
const read = readSync

/** Milliseconds that are the same in each process. */
export function hostTime(): number {
  const [seconds, nanoseconds] = hrtime()
  return seconds * 1e3 + nanoseconds / 1e6
}

export function lostAt(now: number, { at, lost, rate }: Reading): number {
  const counted = Math.min(now - at, LONGEST_TURN_MS)
  return lost + (now - at - counted) + counted * (1 - rate)
}

export const bytesOf = ({ at, lost, rate }: Reading): Float64Array =>
  Float64Array.of(at, lost, rate)

/** Follows the clock in an open file. Reads it about once in each turn, and at most once a millisecond. */
export function follow(file: number): Lost {
  const numbers = new Float64Array(3)
  let reading: Reading = { at: -Infinity, lost: 0, rate: 1 }
  let [readAt, total] = [-Infinity, 0]
  return () => {
    const now = hostTime()
    if (now - reading.at > TURN_MS && now - readAt > 1) {
      read(file, numbers, 0, numbers.byteLength, 0)
      reading = { at: numbers[0]!, lost: numbers[1]!, rate: numbers[2]! }
      readAt = now
    }
    return (total = Math.max(total, lostAt(now, reading)))
  }
}
