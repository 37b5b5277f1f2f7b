import { expect, it } from 'vitest'
import { live, spoiling, typeIn } from './spoiled.ts'

const JUNK = [undefined, null, 'junk', -1, {}, [null], Uint8Array.of(1, 2, 3)]

function placesIn(value: unknown, place: string): string[] {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return [place]
  const entries = Object.entries(value).slice(0, Array.isArray(value) ? 1 : Infinity)
  return [place, ...entries.flatMap(([key, inner]) => placesIn(inner, `${place} ${key}`))]
}

const places = new Set<string>()
live((side, value) => {
  for (const place of placesIn(value, `${side} ${typeIn(value)}`))
    // The network in memory passes the inside of an envelope on to the other side.
    if (side !== 'outbound' || place.split(' ').length <= 3) places.add(place)
  return value
})

const causesOf = (error: unknown): Error[] =>
  error instanceof Error ? [error, ...causesOf(error.cause)] : []

it.each([...places])('no junk at "%s" causes an error of JavaScript', (place) => {
  for (const junk of JUNK) {
    const errors = live(spoiling(place, junk)).failures.flatMap(causesOf)
    expect(
      errors.filter((error) => !('code' in error)),
      JSON.stringify(junk),
    ).toEqual([])
  }
})
