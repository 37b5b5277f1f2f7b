import { describe, expect, it } from 'vitest'
import { reduce } from '../../../lib/protocol/step.ts'
import { bounded, type Bounds } from '../../../tools/explore/bounds.ts'
import { explore, type Waypoint } from '../../../tools/explore/explore.ts'
import { schedule } from '../../../tools/explore/schedule.ts'
import {
  announcesCommit,
  commitsEarly,
  confirmsReadWithoutRound,
} from '../../../tools/explore/waypoints.ts'

const shortcuts: Readonly<Record<string, Waypoint>> = {
  announcement: announcesCommit,
  'early commit': commitsEarly,
  'self-confirmed read': confirmsReadWithoutRound,
}

/** Checks the invariants in every cluster within the bounds, and returns the shortcuts that occur. */
function shortcutsWithin(bounds: Partial<Bounds>): readonly string[] {
  const reached = new Set<string>()
  const { violation, complete } = explore(
    reduce,
    bounded({ messages: 2, preVote: false, shortcuts: true, ...bounds }),
    {
      onCluster: (cluster) => {
        for (const [name, occurs] of Object.entries(shortcuts)) {
          if (occurs(cluster)) reached.add(name)
        }
      },
    },
  )
  expect(violation && schedule(violation)).toBeUndefined()
  expect(complete).toBe(true)
  return [...reached].sort()
}

describe('the shortcuts, explored exhaustively,', () => {
  const forWrites = ['announcement', 'early commit']

  it.each<[string, Partial<Bounds>, readonly string[]]>([
    ['two servers', { nodes: 2, entries: 1 }, forWrites],
    // A server that has started reads how far it must catch up.
    [
      'two servers with a crash',
      { nodes: 2, entries: 1, crashes: 1 },
      [...forWrites, 'self-confirmed read'],
    ],
    ['two servers with a duplicate', { nodes: 2, entries: 1, duplicates: 1 }, forWrites],
    ['two servers with two events in a turn', { nodes: 2, entries: 1, turn: 2 }, forWrites],
    [
      'two servers with a read',
      { nodes: 2, entries: 1, reads: 1 },
      [...forWrites, 'self-confirmed read'],
    ],
    ['two servers in two terms', { nodes: 2, terms: 2, entries: 1, messages: 1 }, forWrites],
    ['three servers', { nodes: 3, entries: 1, messages: 1 }, forWrites],
    [
      'three servers with a read',
      { nodes: 3, reads: 1, messages: 1 },
      ['announcement', 'self-confirmed read'],
    ],
    ['four servers, of which two are no quorum', { nodes: 4, entries: 1 }, ['announcement']],
  ])('occur and keep every invariant: %s', (_, bounds, expected) => {
    expect(shortcutsWithin(bounds)).toEqual(expected)
  })

  it('do not occur while the option is off', () => {
    expect(
      shortcutsWithin({ nodes: 2, entries: 1, reads: 1, messages: 1, shortcuts: false }),
    ).toEqual([])
  })
})
