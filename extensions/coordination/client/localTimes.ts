// Turns the times on a local clock into instants, across the changes of that clock.

import { ConfigError } from 'rxraft'
import { remembered } from './remembered.ts'

/** Returns the first time after this one, or `undefined` if there is none. */
export type Next = (after: number) => number | undefined

const SECOND = 1000
const DAY = 86_400_000
const MAX_ZONES = 1000
const MAX_DAYS = 64

/** The offsets from UTC around an instant. They are equal where the clocks do not change. */
interface Change {
  readonly at: number
  readonly before: number
  readonly after: number
}

/** Returns the change within a day of a time. */
type Zone = (time: number) => Change

const zones = new Map<string, Zone>()

/** A fixed time of day comes once, whether the clock skips or repeats it. Other times come whenever the clock shows them. Throws `ConfigError`. */
export function inZone(local: Next, timeZone: string, isFixed: boolean): Next {
  const changeNear = remembered(zones, MAX_ZONES, timeZone, () => createZone(timeZone))
  const nextLocal = (time: number): number => local(time) ?? Infinity
  return (after) => {
    for (let time = Math.floor(after); time < Infinity;) {
      const next = nextAround(changeNear(time), nextLocal, time, isFixed)
      if (next <= time + DAY) return next
      // Another offset may hold by then.
      time = Math.max(time + DAY, next - 2 * DAY)
    }
    return undefined
  }
}

function nextAround(
  { at, before, after }: Change,
  local: (after: number) => number,
  time: number,
  isFixed: boolean,
): number {
  const early = local(time + before) - before
  if (early < at) return early
  const from = Math.max(time, at - 1)
  if (!isFixed) return local(from + after) - after
  if (from + 1 < at + SECOND) {
    // Skipped times come at the change, a millisecond apart, because `due` identifies a firing.
    let skipped = local(at - 1 + before)
    for (let due = at; due <= from && skipped <= at + after; due++) skipped = local(skipped)
    if (skipped <= at + after) return from + 1
  }
  return local(Math.max(from + after, at - 1 + before)) - after
}

function createZone(timeZone: string): Zone {
  const format = offsetFormat(timeZone)
  const offsetAt = (time: number): number => {
    const [, sign, hours = 0, minutes = 0, seconds = 0] =
      /GMT(.)(\d+):(\d+)(?::(\d+))?/.exec(format.format(time)) ?? []
    return (sign === '+' ? SECOND : -SECOND) * (3600 * +hours + 60 * +minutes + +seconds)
  }
  const days = new Map<number, Change>()
  return (time) => {
    const day = Math.floor(time / DAY)
    const find = () => changeBetween(offsetAt, (day - 1) * DAY, (day + 2) * DAY)
    return remembered(days, MAX_DAYS, day, find)
  }
}

function changeBetween(offsetAt: (time: number) => number, start: number, end: number): Change {
  const [before, after] = [offsetAt(start), offsetAt(end)]
  let [earlier, at] = [start, end]
  while (before !== after && at - earlier > 1) {
    const middle = Math.floor((earlier + at) / 2)
    if (offsetAt(middle) === before) earlier = middle
    else at = middle
  }
  return { at, before, after }
}

function offsetFormat(timeZone: string): Intl.DateTimeFormat {
  try {
    return new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })
  } catch {
    throw new ConfigError('timeZone', timeZone, "an IANA time zone, such as 'Europe/Berlin'")
  }
}
