import { describe, expect, it } from 'vitest'
import { append as appendToLog } from '../../../../lib/protocol/log.ts'
import { isLogLong, isReplaySlow } from '../../../../lib/protocol/snapshots/threshold.ts'
import { initialState } from '../../../../lib/protocol/state.ts'
import { reduce } from '../../../../lib/protocol/step.ts'
import { batchOf, logOf, termsIn } from '../harness/entries.ts'
import { append, ask, heartbeat, vote } from '../harness/messages.ts'
import {
  configOf,
  follower,
  leader,
  messagesOf,
  type Options,
  type Server,
} from '../harness/server.ts'
import {
  applied,
  bytesOf,
  captured,
  installOf,
  keptOf,
  markOf,
  snapshotNow,
} from '../harness/snapshots.ts'

/** A follower that has applied `count` entries of term 1. */
function ready(count: number, options: Options = {}): Server {
  const server = follower({ log: Array.from({ length: count }, () => 1), ...options })
  server.receive('b', heartbeat(1, count))
  server.take(applied(count))
  return server
}

/** It gets and applies one more entry, durably. */
function grow(server: Server) {
  const { lastIndex, lastTerm } = server.state.log
  const next = logOf([1], lastIndex + 1)
  server.receive('b', append(1, [lastIndex, lastTerm], next, lastIndex + 1))
  server.save()
  return server.take(applied(lastIndex + 1))
}

const taken = (ticket: number, index: number) => ({ type: 'snapshotTaken', ticket, index }) as const

describe('a snapshot is taken', () => {
  it('after snapshotEntries applied entries, not committed ones', () => {
    const server = ready(2, { snapshotEntries: 3 })
    server.receive('b', append(1, [2, 1], logOf([1], 3), 3))
    expect(server.state).toMatchObject({
      commitIndex: 3,
      applyingIndex: 3,
      snapshots: { writing: undefined },
    })
    expect(server.take(applied(3)).capture).toBe('first')
    expect(server.state.snapshots.writing).toMatchObject({ meta: undefined, end: 0 })
  })

  it('after snapshotBytes of applied entries', () => {
    const size = logOf([1])[0]!.bytes.length
    expect(ready(3, { snapshotBytes: 3 * size + 1 }).state.snapshots.writing).toBeUndefined()
    const server = ready(3, { snapshotBytes: 3 * size })
    expect(server.state.snapshots.writing).toBeDefined()
    snapshotNow(server)
    expect([grow(server).capture, grow(server).capture]).toEqual([undefined, undefined])
    expect(grow(server).capture).toBe('first')
  })

  it('again after as many more, and not before', () => {
    const server = ready(3, { snapshotEntries: 3 })
    snapshotNow(server)
    expect(server.state.snapshots.latest).toEqual(markOf(3))
    expect([grow(server).capture, grow(server).capture]).toEqual([undefined, undefined])
    expect(grow(server).capture).toBe('first')
  })

  it('on request, and the caller is answered once it is durable', () => {
    const server = ready(2)
    expect(server.take({ type: 'snapshotWanted', ticket: 7 })).toMatchObject({
      capture: 'first',
      answers: [],
    })
    expect(server.take(captured({ index: 2, term: 1 }, 0, 10, true)).answers).toEqual([])
    expect(server.work().answers).toEqual([taken(7, 2)])
    expect(server.state.snapshots.waiting).toEqual([])
  })

  it('only once for an index: a second caller is answered at once', () => {
    const server = ready(2, { snapshotEntries: 2 })
    snapshotNow(server)
    const step = server.take({ type: 'snapshotWanted', ticket: 1 })
    expect(step).toMatchObject({ answers: [taken(1, 2)], capture: undefined })
  })

  it('only after something was applied: an earlier caller does not wait', () => {
    const step = follower().take({ type: 'snapshotWanted', ticket: 1 })
    expect(step.answers).toEqual([taken(1, 0)])
  })

  it('again for a caller that came after it began, if more was applied since', () => {
    const server = ready(2, { snapshotEntries: 2 })
    grow(server)
    server.take({ type: 'snapshotWanted', ticket: 1 })
    server.take(captured({ index: 2, term: 1 }, 0, 10, true))
    const first = server.work()
    expect(first).toMatchObject({ answers: [], capture: 'first' })
    server.take(captured({ index: 3, term: 1 }, 0, 10, true))
    server.disk.asked = server.disk.asked.filter(({ type }) => type !== 'forget')
    expect(server.work().answers).toEqual([taken(1, 3)])
  })

  it('also for a caller that asked before the log was loaded', () => {
    const wanted = { type: 'snapshotWanted', ticket: 3, at: 0 } as const
    const early = reduce(initialState(configOf('a')), [wanted])
    expect(early.answers.length + early.state.snapshots.waiting.length).toBe(1)
  })
})

describe('a snapshot for which the disk has no space', () => {
  it('fails for all waiting callers, and begins at once for the next one', () => {
    const server = ready(2)
    server.take({ type: 'snapshotWanted', ticket: 1 })
    server.take({ type: 'snapshotWanted', ticket: 2 })
    server.take(captured({ index: 2, term: 1 }, 0, 10, true))
    server.disk.asked = []
    const refused = server.take({ type: 'chunkRefused', index: 2 })
    expect(refused.answers).toEqual([1, 2].map((ticket) => ({ type: 'snapshotRefused', ticket })))
    expect(refused.capture).toBeUndefined()
    expect(server.take({ type: 'snapshotWanted', ticket: 3 }).capture).toBe('first')
    server.take(captured({ index: 2, term: 1 }, 0, 10, true))
    expect(server.work().answers).toEqual([taken(3, 2)])
  })
})

describe('the chunks of a snapshot', () => {
  it('go to the disk one at a time: the next is asked for when the last is written', () => {
    const server = ready(3, { snapshotEntries: 3 })
    const first = server.take(captured({ index: 3, term: 1 }, 0, 40, false))
    expect(first.disk).toEqual([
      {
        type: 'writeChunk',
        mark: markOf(3),
        offset: 0,
        bytes: bytesOf(40),
        isLast: false,
        checksum: undefined,
      },
    ])
    expect(first.capture).toBeUndefined()
    expect(server.work().capture).toBe('next')
    const last = server.take(captured({ index: 3, term: 1 }, 40, 20, true))
    expect(last.disk).toMatchObject([{ type: 'writeChunk', offset: 40, isLast: true }])
    expect(server.state.snapshots.latest).toBeUndefined()
    expect(server.work().capture).toBeUndefined()
    expect(server.state).toMatchObject({ snapshots: { latest: markOf(3), writing: undefined } })
    expect(server.disk.snapshot?.bytes).toHaveLength(60)
  })

  it('cover the entries that were applied when it began, and no later ones', () => {
    const server = ready(3, { snapshotEntries: 3 })
    server.take(captured({ index: 3, term: 1 }, 0, 40, false))
    grow(server)
    server.work()
    server.take(captured({ index: 3, term: 1 }, 40, 20, true))
    server.work()
    expect(server.state.snapshots.latest).toEqual(markOf(3))
    expect(termsIn(server.state.log)).toEqual([1])
    expect(server.state.log.base).toEqual({ index: 3, term: 1 })
  })

  it('that do not go on where the last one ended are not written', () => {
    const server = ready(3, { snapshotEntries: 3 })
    expect(server.take(captured({ index: 3, term: 1 }, 8, 8, true)).disk).toEqual([])
    server.take(captured({ index: 3, term: 1 }, 0, 8, false))
    expect(server.take(captured({ index: 3, term: 1 }, 0, 8, false)).disk).toEqual([])
    expect(server.take(captured({ index: 3, term: 1 }, 9, 8, true)).disk).toEqual([])
  })

  it('that nobody asked for are not written', () => {
    expect(ready(3).take(captured({ index: 3, term: 1 }, 0, 8, true)).disk).toEqual([])
  })

  it("are not affected by the write of another snapshot's chunk", () => {
    const server = ready(3, { snapshotEntries: 3 })
    server.take(captured({ index: 3, term: 1 }, 0, 8, true))
    const { state } = server
    server.take({ type: 'chunkWritten', index: 2, end: 8, isLast: true })
    server.take({ type: 'chunkWritten', index: 3, end: 7, isLast: true })
    expect(server.state).toMatchObject({
      snapshots: { writing: state.snapshots.writing, latest: undefined },
    })
    expect(server.state.log.base.index).toBe(0)
  })

  it('that the disk could not keep are forgotten, and after a pause the snapshot is begun anew', () => {
    const server = ready(3, { snapshotEntries: 3 })
    server.take(captured({ index: 3, term: 1 }, 0, 8, false))
    expect(server.take({ type: 'chunkRefused', index: 3 }).capture).toBeUndefined()
    server.now += 1_999
    expect(server.take(applied(3)).capture).toBeUndefined()
    server.now += 1
    expect(server.take(applied(3)).capture).toBe('first')
    expect(server.state).toMatchObject({
      snapshots: { latest: undefined, writing: { end: 0, meta: undefined } },
    })
    expect(server.state.log.base.index).toBe(0)
  })
})

describe('the log behind a durable snapshot', () => {
  it('is shortened, in memory and on the disk, only once the whole is durable', () => {
    const server = ready(3, { snapshotEntries: 3 })
    server.take(captured({ index: 3, term: 1 }, 0, 8, true))
    expect(termsIn(server.state.log)).toEqual([1, 1, 1])
    const step = server.work()
    expect(server.state.log).toMatchObject({ base: { index: 3, term: 1 }, lastIndex: 3, length: 0 })
    expect(step.disk).toEqual([{ type: 'forget', before: 4 }])
  })

  it('keeps a tail of snapshotTailBytes, for followers that lag a little', () => {
    const size = logOf([1])[0]!.bytes.length
    const server = ready(5, { snapshotEntries: 5, snapshotTailBytes: 2 * size - 1 })
    const { disk } = snapshotNow(server)
    expect(server.state.log.base).toEqual({ index: 3, term: 1 })
    expect(disk).toEqual([{ type: 'forget', before: 4 }])
    expect(termsIn(server.state.log)).toEqual([1, 1])
  })

  it('stays as it is when the tail is longer than it', () => {
    const server = ready(5, { snapshotEntries: 5, snapshotTailBytes: 1000 })
    expect(snapshotNow(server).disk).toEqual([{ type: 'forget', before: 1 }])
    expect(server.state.log).toMatchObject({ base: { index: 0 }, lastIndex: 5 })
    expect(server.state.snapshots.latest).toEqual(markOf(5))
  })

  it('never loses an entry that the snapshot does not cover, in any batch', () => {
    const server = follower({ snapshotEntries: 2, term: 1 })
    server.receive('b', append(1, [0, 0], [batchOf(1, 1, ['a', 'b', 'c', 'd'])], 4))
    server.save()
    server.take(applied(2))
    server.take(captured({ index: 2, term: 1 }, 0, 8, true))
    server.work()
    expect(server.state.snapshots.latest?.index).toBe(2)
    expect(server.state.log.base.index).toBe(0)
    expect(termsIn(server.state.log)).toEqual([1, 1, 1, 1])
  })
})

describe('a snapshot in progress', () => {
  it('continues when the server becomes a candidate or a leader', () => {
    const server = ready(3, { snapshotEntries: 3, preVote: false })
    server.take(captured({ index: 3, term: 1 }, 0, 8, false))
    server.now += 1000
    server.take({ type: 'electionTimeout' })
    expect(server.role).toBe('candidate')
    expect(server.work().capture).toBe('next')
    server.save()
    server.receive('b', vote(2))
    expect(server.role).toBe('leader')
    server.take(captured({ index: 3, term: 1 }, 8, 8, true))
    server.work()
    expect(server.state.snapshots.latest).toEqual(markOf(3))
    expect(termsIn(server.state.log)).toEqual([2])
  })

  it('continues when the server votes for another one', () => {
    const server = ready(3, { snapshotEntries: 3 })
    server.take(captured({ index: 3, term: 1 }, 0, 8, true))
    server.now += 1000
    server.receive('c', ask(2, 3, 1))
    server.work()
    expect(server.state).toMatchObject({ term: 2, vote: 'c', snapshots: { latest: markOf(3) } })
  })

  it('is abandoned for the chunks of a leader', () => {
    const server = ready(3, { snapshotEntries: 3 })
    server.take(captured({ index: 3, term: 1 }, 0, 8, false))
    server.receive('b', installOf(1, keptOf(9), 0, 40))
    expect(server.state).toMatchObject({
      snapshots: { writing: undefined, receiving: { meta: markOf(9) } },
    })
    server.work()
    expect(server.work().capture).toBeUndefined()
    expect(server.take(captured({ index: 3, term: 1 }, 8, 8, true)).disk).toEqual([])
  })

  it('is kept despite the chunks of a leader if the disk has its last chunk', () => {
    const server = ready(3, { snapshotEntries: 3 })
    server.take(captured({ index: 3, term: 1 }, 0, 8, true))
    server.receive('b', installOf(1, keptOf(9), 0, 40))
    server.work()
    expect(server.state.snapshots.latest).toEqual(server.disk.snapshot?.mark)
  })
})

describe('a server postpones its own snapshot', () => {
  it('while a leader sends one, which it would overwrite', () => {
    const server = ready(3, { snapshotEntries: 4 })
    server.receive('b', installOf(1, keptOf(9), 0, 40))
    expect(grow(server).capture).toBeUndefined()
    expect(server.state).toMatchObject({ appliedIndex: 4, snapshots: { writing: undefined } })
  })

  it('only until the next leader drops the transfer, or the log catches up', () => {
    const other = ready(3, { snapshotEntries: 4 })
    other.receive('b', installOf(1, keptOf(9), 0, 40))
    other.work()
    other.receive('c', append(2, [3, 1], logOf([1], 4), 4))
    expect(other.take(applied(4)).capture).toBe('first')

    const caughtUp = ready(3, { snapshotEntries: 4 })
    caughtUp.receive('b', installOf(1, keptOf(4), 0, 40))
    caughtUp.work()
    expect(grow(caughtUp).capture).toBe('first')
  })

  it('while the disk completes a newer one', () => {
    const server = ready(3, { snapshotEntries: 4 })
    server.receive('b', installOf(1, keptOf(9)))
    server.receive('c', append(2, [3, 1], logOf([1], 4), 4))
    expect(server.take(applied(4)).capture).toBeUndefined()
    server.work()
    expect(server.state.snapshots.latest).toEqual(markOf(9))
  })

  it('while it sends the last one to a follower, unless that follower is silent', () => {
    const server = leader({ voters: 'abc', log: [1, 1], snapshotEntries: 3, checkQuorum: false })
    const { term } = server.state
    server.receive('b', { type: 'appended', term, match: 3 })
    server.take(applied(3))
    snapshotNow(server)
    server.receive('c', { type: 'rejected', term, prevIndex: 2, hintIndex: 0, hintTerm: 0 })
    expect(server.progress('c').snapshotSend).toMatchObject({ index: 3, offset: 0 })
    server.take({
      type: 'proposed',
      ticket: 1,
      kind: 'command',
      count: 1,
      bytes: new Uint8Array(4),
    })
    server.take({
      type: 'proposed',
      ticket: 2,
      kind: 'command',
      count: 2,
      bytes: new Uint8Array(8),
    })
    server.saveAll()
    server.receive('b', { type: 'appended', term, match: 6 })
    expect(server.state.commitIndex).toBe(6)
    expect(server.take(applied(6)).capture).toBeUndefined()
    server.now += 199
    expect(server.receive('b', { type: 'heartbeatReply', term, round: 0 }).capture).toBeUndefined()
    server.now += 1
    expect(server.receive('b', { type: 'heartbeatReply', term, round: 0 }).capture).toBe('first')
  })

  it('while the machine restores one', () => {
    const server = follower({ snapshot: keptOf(5), snapshotEntries: 1, log: [], term: 1 })
    expect(server.state.snapshots.restoring).toBeDefined()
    server.take({ type: 'snapshotWanted', ticket: 1 })
    expect(server.state.snapshots.writing).toBeUndefined()
  })
})

it('regardless of snapshot messages from other servers', () => {
  const server = ready(3)
  expect(messagesOf(server.receive('b', { type: 'installed', term: 1, index: 3, end: 4 }))).toEqual(
    [],
  )
})

describe('snapshots in proportion to the state', () => {
  const proportional = {
    isSnapshotProportional: true,
    isSnapshotTimed: true,
    snapshotBytes: 1,
    snapshotEntries: 100,
  }
  /** Memory of one entry in a batch of its own. */
  const ENTRY = logOf([1])[0]!.bytes.length + 256

  function afterSnapshotOf(bytes: number, options: Options): Server {
    const server = ready(1, options)
    server.take(captured({ index: 1, term: 1 }, 0, bytes, true))
    server.work()
    return server
  }

  function entriesUntilNext(server: Server): number {
    let count = 1
    while (grow(server).capture === undefined && count < 1_000) count++
    return count
  }

  it('the next snapshot waits until the log is as large as the last one', () => {
    expect(entriesUntilNext(afterSnapshotOf(12 * ENTRY, proportional))).toBe(12)
    expect(entriesUntilNext(afterSnapshotOf(12 * ENTRY, { snapshotBytes: 1 }))).toBe(1)
  })

  it.each([
    [2 ** 21, 32_768],
    [2 ** 26, 40_000],
  ])(
    'with snapshotBytes of %i, no state is so large that a start needs over %i batches',
    (snapshotBytes, count) => {
      const { state } = afterSnapshotOf(ENTRY, proportional)
      const log = appendToLog(state.log, logOf(Array<number>(count).fill(1), 2))
      const config = { ...state.config, snapshotBytes, snapshotEntries: 40_000 }
      const large = {
        ...state,
        log,
        config,
        snapshots: { ...state.snapshots, latestBytes: 2 ** 30 },
      }
      expect(isLogLong({ ...large, appliedIndex: count })).toBe(false)
      expect(isLogLong({ ...large, appliedIndex: count + 1 })).toBe(true)
    },
  )

  it.each([
    [1, 1_000],
    [8 * 2 ** 20, 2_048],
  ])('after a snapshot of %i bytes, the next follows %i ms of applying', (bytes, ms) => {
    const server = afterSnapshotOf(bytes, proportional)
    const { config } = server.state
    server.state = { ...server.state, config: { ...config, snapshotBytes: 2 ** 26 } }
    grow(server)
    const applyFor = (took: number) =>
      server.take({ type: 'applied', index: server.state.appliedIndex, batches: [], took })
    expect(applyFor(ms - 1).capture).toBeUndefined()
    expect(applyFor(1).capture).toBe('first')
    expect(server.state.applyTime).toBe(0)
  })

  it('a database takes another one after 4,096 batches, however fast they were', () => {
    const large = { snapshotBytes: 2 ** 26, snapshotEntries: 1e6, isSnapshotProportional: false }
    const server = afterSnapshotOf(ENTRY, proportional)
    server.state = { ...server.state, config: { ...server.state.config, ...large } }
    for (let i = 0; i < 4_095; i++) grow(server)
    expect(isReplaySlow(server.state)).toBe(false)
    grow(server)
    expect(isReplaySlow(server.state)).toBe(true)
  })

  it('a slow replay takes none before its end, nor after a warning', () => {
    const { state } = ready(1, proportional)
    const slow = { ...state, catchUp: 'done', applyTime: 5_000 } as const
    const warning = { code: 'replay-differs', message: '' } as const
    const replay = { ...state.comparison.replay, warning }
    expect(isReplaySlow(slow)).toBe(true)
    expect(isReplaySlow({ ...slow, catchUp: 'unheard' })).toBe(false)
    expect(isReplaySlow({ ...slow, comparison: { ...state.comparison, replay } })).toBe(false)
  })

  it('the servers of a cluster wait for logs of different sizes', () => {
    const server = afterSnapshotOf(12 * ENTRY, proportional)
    const dueAt = (id: string): boolean =>
      isLogLong({ ...server.state, config: { ...server.state.config, id } })
    const due = Array.from(
      { length: 17 },
      () => grow(server) && ['a', 'b', 'c'].filter(dueAt).join(''),
    )
    expect([...new Set(due)]).toEqual(['', 'a', 'ab', 'abc'])
  })

  it('small batches count with the memory that they take', () => {
    expect(entriesUntilNext(ready(1, { ...proportional, snapshotBytes: 5 * ENTRY }))).toBe(4)
  })

  it('no state is so large that the log gets more than snapshotEntries batches', () => {
    expect(entriesUntilNext(afterSnapshotOf(500 * ENTRY, proportional))).toBe(100)
  })
})

it.each([
  [false, 0],
  [true, 18],
])(
  'with isTailAutomatic %s, a tail of 500 bytes begins after entry %i',
  (isTailAutomatic, base) => {
    const server = ready(20, { snapshotEntries: 20, snapshotTailBytes: 500, isTailAutomatic })
    server.take(captured({ index: 20, term: 1 }, 0, 1, true))
    server.work()
    expect(server.state.log.base.index).toBe(base)
  },
)
