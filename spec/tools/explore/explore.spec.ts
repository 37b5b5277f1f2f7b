import { describe, expect, it } from 'vitest'
import { reduce } from '../../../lib/protocol/step.ts'
import { bounded, type Bounds } from '../../../tools/explore/bounds.ts'
import { explore } from '../../../tools/explore/explore.ts'
import { example, tlaTrace } from '../../../tools/explore/tla.ts'
import { describePath, schedule } from '../../../tools/explore/schedule.ts'
import { leads } from '../../../tools/explore/waypoints.ts'

describe('the reducer, explored exhaustively,', () => {
  it.each<[string, Partial<Bounds>, number]>([
    ['one server that crashes', { nodes: 1, terms: 3, entries: 2, crashes: 2, turn: 2 }, 1000],
    ['two servers with a crash', { nodes: 2, terms: 1, entries: 1, crashes: 1, messages: 2 }, 1000],
    ['two servers with two events in a turn', { nodes: 2, crashes: 1, messages: 2, turn: 2 }, 300],
    ['two servers without pre-vote', { nodes: 2, terms: 2, preVote: false }, 300],
    ['two servers with duplicated messages', { nodes: 2, messages: 2, duplicates: 1 }, 300],
    ['two servers with a read', { nodes: 2, messages: 2, reads: 1, preVote: false }, 300],
    ['three servers with leader stickiness', { messages: 1, sticky: true }, 300],
  ])('keeps every invariant: %s', (_, bounds, least) => {
    const { violation, complete, distinct } = explore(reduce, bounded(bounds))
    expect(violation && schedule(violation)).toBeUndefined()
    expect(complete).toBe(true)
    // An exploration without moves would prove nothing.
    expect(distinct).toBeGreaterThan(least)
  })

  it('keeps every invariant, starting from the disks of Figure 8 of the paper', () => {
    const disks = {
      a: { term: 2, log: [1] },
      b: { term: 2, vote: 'b', log: [2] },
      c: { term: 2, vote: 'b', log: [] },
    }
    const bounds = bounded({ terms: 3, messages: 2, preVote: false, batchesPerAppend: 1, disks })
    const { violation, distinct } = explore(reduce, bounds, { depth: 11 })
    expect(violation && schedule(violation)).toBeUndefined()
    expect(distinct).toBeGreaterThan(1000)
  })
})

describe('the explorer', () => {
  const bounds = bounded({ terms: 1, messages: 1, crashes: 1, preVote: false })

  it('counts clusters that differ only in names once, without missing any state', () => {
    const reduced = explore(reduce, bounds)
    const all = explore(reduce, bounds, { isAsymmetric: true })
    expect(reduced.complete && all.complete).toBe(true)
    expect(reduced.depth).toBe(all.depth)
    expect(all.distinct).toBeGreaterThan(5 * reduced.distinct)
    expect(all.distinct).toBeLessThanOrEqual(6 * reduced.distinct)
  })

  it('gives the same result each time', () => {
    expect(explore(reduce, bounds)).toEqual(explore(reduce, bounds))
  })

  it('stops at the maximum depth, or when it is told to', () => {
    expect(explore(reduce, bounds, { depth: 3 })).toMatchObject({ depth: 3, complete: false })
    expect(explore(reduce, bounds, { isOver: () => true })).toMatchObject({ visited: 0 })
  })

  it('describes a path as a schedule', () => {
    const { pathToWaypoint } = explore(reduce, bounds, { via: [leads('a', 1)], depth: 5 })
    const schedule = describePath(pathToWaypoint ?? []).join('\n')
    expect(schedule.split('\n').map((line) => line.trimEnd())).toMatchInlineSnapshot(`
      [
        "  1. a has an election timeout                               a@1 candidate [] commit 0, disk @0 – [], 1 saving",
        "  2. a completes its oldest save                             a@1 candidate [] commit 0, disk @1 a []",
        "       → a → b requestVote @1, log to 0@0",
        "       → a → c requestVote @1, log to 0@0",
        "       ✗ a → b requestVote @1, log to 0@0",
        "  3. c receives from a: requestVote @1, log to 0@0           c@1 follower [] commit 0, disk @0 – [], 1 saving",
        "  4. c completes its oldest save                             c@1 follower [] commit 0, disk @1 a []",
        "       → c → a vote @1 granted",
        "  5. a receives from c: vote @1 granted                      a@1 leader [1@1] commit 0, disk @1 a [], 1 saving",
        "       → a → b append @1 after 0@0 [1@1] commit 0",
        "       → a → c append @1 after 0@0 [1@1] commit 0",
        "       ✗ a → b append @1 after 0@0 [1@1] commit 0",
      ]
    `)
  })
})

describe('a trace for TLC', () => {
  it('has a move and the visible state after it for each step', () => {
    const path = example(reduce)
    const text = tlaTrace(path)
    expect(text.match(/move \|->/g)).toHaveLength(path.length)
    expect(text).toContain('[kind |-> "crash"')
    expect(text).toContain('[kind |-> "received", at |-> "a", from |-> "b", type |-> "append"')
    expect(text).toMatch(/commit \|-> 3/)
  })
})
