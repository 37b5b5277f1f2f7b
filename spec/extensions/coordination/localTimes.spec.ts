// @module-tag search
// Walks a year, and compares the times of expressions with what a clock on the wall shows.

import { seeded } from 'rxraft/testing'
import { expect, it } from 'vitest'
import { Timetable } from '../../../extensions/coordination/client/timetable.ts'
import { itSampled } from '../../support/releaseTier.ts'
import { FIRST_SEED } from '../../support/searches.ts'

const STEP = 15 * 60_000
const DAY = 86_400_000
const ALL_HOURS = Array.from({ length: 24 }, (_, i) => i)

/** Each quarter of an hour, with its local time. */
function yearIn(timeZone: string, year: number) {
  const format = new Intl.DateTimeFormat('sv', {
    timeZone,
    dateStyle: 'short',
    timeStyle: 'medium',
  })
  const offsetAt = (time: number) => Date.parse(`${format.format(time).replace(' ', 'T')}Z`) - time
  return Array.from({ length: 367 }, (_, i) => Date.UTC(year, 0, 1 + i)).flatMap((day) => {
    const offset = offsetAt(day)
    const isSteady = offset === offsetAt(day + DAY)
    return Array.from({ length: DAY / STEP }, (_, i) => day + i * STEP).map(
      (time) => [time, time + (isSteady ? offset : offsetAt(time))] as const,
    )
  })
}

function model(year: ReturnType<typeof yearIn>, minutes: number[], hours: number[]): number[] {
  const matches = (local: number) =>
    minutes.includes((local / 60_000) % 60) && hours.includes(Math.floor(local / 3_600_000) % 24)
  if (hours.length === 24) return year.filter(([, local]) => matches(local)).map(([time]) => time)
  const times: number[] = []
  let unseen = year[0]![1]
  for (const [time, local] of year)
    for (let due = time; unseen <= local; unseen += STEP) if (matches(unseen)) times.push(due++)
  return times
}

itSampled(
  [
    { timeZone: 'Australia/Lord_Howe', year: 2024 },
    { timeZone: 'Europe/Berlin', year: 2031 },
    { timeZone: 'Antarctica/Troll', year: 2024 },
    { timeZone: 'America/Santiago', year: 2024 },
    { timeZone: 'Pacific/Chatham', year: 2024 },
    { timeZone: 'Africa/Casablanca', year: 2024 },
    { timeZone: 'Africa/Cairo', year: 2024 },
    { timeZone: 'America/Havana', year: 2024 },
    { timeZone: 'Pacific/Apia', year: 2011 },
  ],
  3,
)('each fixed time of day comes once in $timeZone in $year', ({ timeZone, year }) => {
  const random = seeded(FIRST_SEED + timeZone.length)
  const some = (...items: number[]) => items.filter(() => random() < 0.5)
  const quarters = yearIn(timeZone, year)
  for (const [minutes, hours] of [
    [
      [0, 30],
      [0, 1, 2, 3, 23],
    ],
    [
      [15, ...some(0, 30, 45)],
      [14, ...some(0, 1, 2, 3, 23)],
    ],
    [[0], ALL_HOURS],
  ] as [number[], number[]][]) {
    const { next } = new Timetable(`${minutes.join()} ${hours.join()} * * *`, { timeZone })
    const times = model(quarters, minutes, hours)
    const wrong = times.slice(1).filter((time, i) => {
      const between = times[i]! + Math.floor(random() * (time - times[i]!))
      return next(times[i]!) !== time || next(between) !== time
    })
    expect(wrong.map((time) => new Date(time))).toEqual([])
  }
})

it.each([
  ['0 1-3 * * *', '2031-10-26T00:00Z', '2031-10-26T02:00Z'],
  ['0 */2 * * *', '2031-03-29T23:00Z', '2031-03-30T01:00Z'],
  ['* 2 * * *', '2031-10-26T00:59Z', '2031-10-26T01:00Z'],
  ['@hourly', '2031-10-26T00:00Z', '2031-10-26T01:00Z'],
  ['30 2 30 3 *', '2030-07-01T00:00Z', '2031-03-30T01:00Z'],
  ['@yearly', '2030-07-01T00:00Z', '2030-12-31T23:00Z'],
  ['2031-07-01T12:00:00', '2030-01-01T00:00Z', '2031-07-01T10:00Z'],
])('in Berlin, %s goes from %s to %s', (expression, from, to) => {
  const { next } = new Timetable(expression, { timeZone: 'Europe/Berlin' })
  expect(new Date(next(Date.parse(from))!)).toEqual(new Date(to))
})
