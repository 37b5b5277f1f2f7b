import { describe, expect, it } from 'vitest'
import {
  isPacked,
  lastIndexOf,
  MAX_COUNT,
  noop,
  skip,
  slice,
  unpack,
  withhold,
} from '../../../lib/protocol/batch.ts'
import {
  afterSkipped,
  append,
  emptyLog,
  read,
  termAt,
  truncate,
} from '../../../lib/protocol/log.ts'
import { append as appending } from './harness/messages.ts'
import { follower } from './harness/server.ts'

/** Entries 2 to 8,589,934,591. */
const skipped = [skip(2, 9, MAX_COUNT), skip(2 + MAX_COUNT, 9, MAX_COUNT)]
const behind = 2 + 2 * MAX_COUNT
const log = append(emptyLog(), [noop(1, 1), ...skipped, noop(behind, 9)])

describe('skipped entries', () => {
  it('are cut without bytes, and have no payload to read', () => {
    const part = slice(skipped[0]!, 5, MAX_COUNT)
    expect(part).toEqual({ ...skipped[0], index: 5, count: MAX_COUNT - 4 })
    expect(unpack(part)).toEqual([])
    expect(withhold(part)).toBe(part)
    expect(isPacked(part.bytes, part.count, 'skip')).toBe(true)
    expect(isPacked(new Uint8Array(4), 1, 'skip')).toBe(false)
  })

  it('have a term and an end, and are stepped over at once', () => {
    expect([termAt(log, 3_000_000_000), termAt(log, 5_000_000_000), log.lastIndex]).toEqual([
      9,
      9,
      behind,
    ])
    expect(
      [0, 1, 2, 3_000_000_000, behind, behind + 1].map((number) => afterSkipped(log, number)),
    ).toEqual([0, 1, behind, behind, behind, behind + 1])
    expect(afterSkipped(truncate(log, 3_000_000_000), 7)).toBe(3_000_000_001)
    expect(read(log, 7, behind)).toEqual([
      slice(skipped[0]!, 7, behind),
      skipped[1],
      noop(behind, 9),
    ])
  })

  it('complete the log of a follower that has a part of them', () => {
    const server = follower({ log: [1], term: 9 })
    const [first] = skipped
    server.receive('b', appending(9, [1, 1], [slice(first!, 2, 3_000_000_000)]))
    expect(server.state.log.lastIndex).toBe(3_000_000_000)
    const { save, state } = server.receive('b', appending(9, [1, 1], skipped))
    expect(save?.batches).toEqual([slice(first!, 3_000_000_001, lastIndexOf(first!)), skipped[1]])
    expect(state.log.lastIndex).toBe(behind - 1)
    expect(server.receive('b', appending(9, [1, 1], skipped)).save).toBeUndefined()
  })

  it('make way for the entries of a later leader', () => {
    const server = follower({ log: [1], term: 9 })
    server.receive('b', appending(9, [1, 1], skipped))
    const next = noop(5_000_000_001, 10)
    const { save } = server.receive('b', appending(10, [5_000_000_000, 9], [next]))
    expect(save?.batches).toEqual([next])
    expect(server.state.log.lastIndex).toBe(5_000_000_001)
  })
})
