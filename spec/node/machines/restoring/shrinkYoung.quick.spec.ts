import { from } from 'rxjs'
import { expect, it } from 'vitest'
import type { Event } from '../../../../lib/protocol/events.ts'
import { shrinkYoung } from '../../../../node/machines/restoring/shrinkYoung.ts'

const MIB = 2 ** 20
const CHUNK: Event = { type: 'pieceRestored', at: 0, index: 1, isLast: false }

// In MiB: the heap's limit, its young generation, its room after each chunk, and the rooms at which it is collected.
it.each<[string, number, number, number[], number[]]>([
  ['has room', 128, 16, [90, 33], []],
  ['has room for less than two young generations', 128, 16, [33, 32, 31, 29, 28], [32, 28]],
  ['is small, and under three quarters full', 64, 16, [30, 17, 16], [16]],
  ['is large, and has room for two young generations', 1024, 16, [200, 33], []],
  ['has a small young generation', 128, 2, [4, 1], []],
])('a restore shrinks the young generation only if needed: the heap %s', (...row) => {
  const [, limit, capacity, rooms, expected] = row
  const collected: number[] = []
  let chunk = -1
  const collector = {
    read: () => ({
      room: rooms[++chunk]! * MIB,
      capacity: capacity * MIB,
      young: 0,
      gaps: 0,
      isTight: false,
    }),
    finish: () => void collected.push(rooms[chunk]!),
  }
  from(rooms.map(() => CHUNK))
    .pipe(shrinkYoung(limit * MIB, collector))
    .subscribe()
  expect(collected).toEqual(expected)
})
