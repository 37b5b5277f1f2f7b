import { describe, expect, it } from 'vitest'
import { append, compact, emptyLog, truncate } from '../../../../lib/protocol/log.ts'
import type { SnapshotChunk } from '../../../../lib/protocol/turn.ts'
import { committedNeverChanges } from '../../../../tools/simulator/checkers/raft/committedNeverChanges.ts'
import { convergence } from '../../../../tools/simulator/checkers/clients/convergence.ts'
import { durableCommit } from '../../../../tools/simulator/checkers/raft/durableCommit.ts'
import { leaderAppendOnly } from '../../../../tools/simulator/checkers/raft/leaderAppendOnly.ts'
import { leaderCompleteness } from '../../../../tools/simulator/checkers/raft/leaderCompleteness.ts'
import { logMatching } from '../../../../tools/simulator/checkers/raft/logMatching.ts'
import type { Observation } from '../../../../tools/simulator/checkers/observation.ts'
import { durableBeforeSend } from '../../../../tools/simulator/checkers/raft/durableBeforeSend.ts'
import { snapshotBytesMatch } from '../../../../tools/simulator/checkers/snapshots/snapshotBytesMatch.ts'
import { snapshotsCoverCommitted } from '../../../../tools/simulator/checkers/snapshots/snapshotsCoverCommitted.ts'
import { stateMachineSafety } from '../../../../tools/simulator/checkers/raft/stateMachineSafety.ts'
import { snapshotMatchesReplay } from '../../../../tools/simulator/checkers/snapshots/snapshotMatchesReplay.ts'
import {
  applied,
  appliedRequests,
  batchOf,
  disk,
  ended,
  entryOf,
  follower,
  healed,
  invoked,
  judge,
  leader,
  logOf,
  markOf,
  ok,
  returned,
  snapshotDisk,
  started,
  turn,
  wiped,
  word,
} from './support.ts'

const log = logOf('1', '1:x', '2:y', '2:z')

/** The log without its first entries. */
const short = (through: number) => compact(log, through)

/** A log that has only entries after a snapshot. */
const behind = (index: number, term: number, ...entries: string[]) =>
  append(
    emptyLog({ index, term }),
    entries.map((entry, i) => entryOf(index + 1 + i, entry)),
  )

/** The last chunk of a snapshot is restored. */
const restores = (index: number, term = 1): SnapshotChunk => ({
  mark: markOf(index, term),
  offset: 0,
  bytes: new Uint8Array(),
  isLast: true,
})

describe('snapshots cover committed entries (§7)', () => {
  const commits = turn('a', { term: 2, commitIndex: 3, log })
  const has = (id: string, index: number, term: number, of = log) =>
    turn(id, { term: 2, log: of, commitIndex: 3, snapshots: { latest: markOf(index, term) } })

  it('a snapshot passes that is durable before it is used, and before the log is compacted', () => {
    const run = [commits, snapshotDisk('a', 2, 1), has('a', 2, 1), has('a', 2, 1, short(2))]
    const other = [snapshotDisk('b', 3, 2), has('b', 3, 2, behind(3, 2))]
    expect(judge(snapshotsCoverCommitted, [...run, ...other])).toEqual([])
  })

  const forgets = (before: number): Observation =>
    turn('a', { term: 2, log, commitIndex: 3, requests: [{ type: 'forget', before }] })

  it.each<[string, Observation[]]>([
    ['covers uncommitted entries', [snapshotDisk('a', 4, 2)]],
    ['covers another entry', [snapshotDisk('a', 3, 1)]],
    ['is older than the previous one', [snapshotDisk('a', 3, 2), snapshotDisk('a', 2, 1)]],
    ['disappears', [snapshotDisk('a', 3, 2), disk('a', 1, undefined)]],
    ['is used before it is durable', [has('a', 2, 1)]],
    ['gets older in memory', [snapshotDisk('a', 3, 2), has('a', 3, 2), has('a', 2, 1)]],
    [
      'does not match its log',
      [snapshotDisk('a', 3, 2), has('a', 3, 2, logOf('1', '1', '1', '1'))],
    ],
    [
      'does not cover what the log has dropped',
      [snapshotDisk('a', 2, 1), has('a', 2, 1, short(3))],
    ],
    ['does not cover what the disk drops', [snapshotDisk('a', 2, 1), forgets(4)]],
  ])('a snapshot is reported that %s', (_, run) => {
    expect(judge(snapshotsCoverCommitted, [commits, ...run]).length).toBeGreaterThan(0)
  })

  it('a disk may drop entries that its snapshot covers, and all of them when it is wiped', () => {
    const run = [commits, snapshotDisk('a', 2, 1), forgets(3), wiped('a'), disk('a', 0, undefined)]
    expect(judge(snapshotsCoverCommitted, run)).toEqual([])
  })
})

describe('snapshot bytes match: a state machine created them', () => {
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
  const gives = (id: string, index: number, ...texts: string[]): Observation =>
    turn(id, {
      events: texts.map((text, i) => ({
        type: 'captured',
        at: 0,
        index,
        term: 1,
        bytes: bytes(text),
        offset: texts.slice(0, i).join('').length,
        isLast: i === texts.length - 1,
      })),
    })

  it("the server's own snapshot passes, and an installed one", () => {
    const run = [gives('a', 3, 'ab', 'c'), snapshotDisk('a', 3, 1, 'abc')]
    expect(judge(snapshotBytesMatch, [...run, snapshotDisk('b', 3, 1, 'abc')])).toEqual([])
  })

  it.each<[string, Observation[]]>([
    ['has another byte', [gives('a', 3, 'ab', 'c'), snapshotDisk('b', 3, 1, 'abd')]],
    ['lacks a byte', [gives('a', 3, 'ab', 'c'), snapshotDisk('b', 3, 1, 'ab')]],
    ['covers another entry', [gives('a', 3, 'abc'), snapshotDisk('b', 2, 1, 'abc')]],
    [
      'was not completely created',
      [gives('a', 3, 'abc'), gives('a', 4, 'abcd'), snapshotDisk('b', 4, 1, 'abc')],
    ],
  ])('a snapshot on disk is reported that %s', (_, run) => {
    expect(judge(snapshotBytesMatch, run)).toHaveLength(1)
  })
})

describe('snapshot matches replay: it is the state after its entries (§7)', () => {
  const put = (value: string) => ({ type: 'put', key: 'p', value }) as const
  const cas = (expected: string | undefined, value: string) =>
    ({ type: 'cas', key: 'c', expected, value }) as const
  const requests = [word('x'), put('1'), cas('no', '1'), cas(undefined, '1'), word('y'), put('2')]
  const run = [turn('a', { applied: [appliedRequests(1, ...requests)] })]
  const state = (index: number, ...contents: [string, string][]): Observation => ({
    type: 'state',
    at: 0,
    id: 'b',
    life: 1,
    index,
    contents: new Map(contents),
  })

  it('the state after any entry passes, however late it is reported', () => {
    const first: [string, string][] = [
      ['k', 'x'],
      ['p', '1'],
    ]
    const last: [string, string][] = [
      ['k', 'xy'],
      ['p', '2'],
      ['c', '1'],
    ]
    const states = [state(0), state(1, ['k', 'x']), state(3, ...first), state(6, ...last)]
    expect(judge(snapshotMatchesReplay, [...run, ...states])).toEqual([])
  })

  it.each<[string, Observation]>([
    ['lacks a key', state(2, ['k', 'x'])],
    ['has a later value', state(2, ['k', 'xy'], ['p', '1'])],
    ['has a value twice', state(2, ['k', 'xx'], ['p', '1'])],
    ['has an unknown key', state(1, ['k', 'x'], ['q', '1'])],
  ])('a restored state is reported that %s', (_, seen) => {
    expect(judge(snapshotMatchesReplay, [...run, seen])).toHaveLength(1)
  })
})

describe('a state machine continues after a snapshot (§5.4.3)', () => {
  const first = applied(batchOf(1, 1, 'x', 'y', 'z'))
  const run = [turn('a', { applied: [first] }), turn('b', { restore: restores(3) })]
  const next = (index: number) => turn('b', { applied: [applied(batchOf(index, 1, 'w'))] })

  it('the next entry may follow a snapshot', () => {
    expect(judge(stateMachineSafety, [...run, next(4)])).toEqual([])
  })

  it('entries that waited when a snapshot replaced them have no result, or the same as elsewhere', () => {
    const skipped = { batch: batchOf(2, 1, 'y', 'z'), results: [] }
    const late = applied(batchOf(1, 1, 'x'))
    const stale = turn('b', { applied: [late, skipped] })
    expect(judge(stateMachineSafety, [...run, stale, next(4)])).toEqual([])
    const other = turn('b', { applied: [applied(batchOf(1, 1, 'w'))] })
    expect(judge(stateMachineSafety, [...run, other])).toHaveLength(1)
  })

  it.each([2, 5])('entry %i may not follow a snapshot through entry 3', (index) => {
    const said = judge(stateMachineSafety, [...run, next(index)])
    expect(said.join()).toMatch(index === 5 ? /applied entry 5 after entry 3/ : /other bytes/)
  })

  it('a snapshot that is older than the state is reported', () => {
    const older = turn('a', { restore: restores(2) })
    expect(judge(stateMachineSafety, [...run, older])).toHaveLength(1)
  })

  it('missing results after a snapshot are reported', () => {
    const silent = turn('b', { applied: [{ batch: batchOf(4, 1, 'w'), results: [] }] })
    expect(judge(stateMachineSafety, [...run, silent])).toHaveLength(1)
  })
})

describe('compacted logs', () => {
  it('compacted logs have to match the others in the entries that they have (§5.3)', () => {
    const whole = turn('a', { log })
    expect(judge(logMatching, [whole, turn('b', { log: short(2) })])).toEqual([])
    expect(judge(logMatching, [whole, turn('b', { log: behind(3, 2, '2:z') })])).toEqual([])
    expect(judge(logMatching, [whole, turn('b', { log: behind(3, 2, '2:w') })])).toHaveLength(1)
    expect(judge(logMatching, [whole, turn('b', { log: behind(3, 1, '2:z') })])).toHaveLength(1)
  })

  it('a leader may drop entries only at the beginning of its log (§5.3)', () => {
    const leads = (now = log) => turn('a', { term: 2, role: leader, log: now })
    expect(judge(leaderAppendOnly, [leads(), leads(short(2)), leads(short(4))])).toEqual([])
    const cut = truncate(short(2), 3)
    expect(judge(leaderAppendOnly, [leads(), leads(short(2)), leads(cut)])).toHaveLength(1)
    expect(judge(leaderAppendOnly, [leads(), leads(behind(2, 1, '2:w', '2:z'))])).toHaveLength(1)
  })

  it('a compacted log still counts as having the covered entries (§5.4)', () => {
    const run = [turn('a', { term: 2, commitIndex: 3, log })]
    const elect = (of: typeof log) => turn('b', { term: 3, role: leader, log: of })
    expect(judge(leaderCompleteness, [...run, elect(short(3))])).toEqual([])
    expect(judge(leaderCompleteness, [...run, elect(behind(3, 2))])).toEqual([])
    expect(judge(leaderCompleteness, [...run, elect(behind(2, 1))])).toHaveLength(1)
    expect(judge(leaderCompleteness, [...run, elect(behind(3, 1))])).toHaveLength(1)
  })

  it('a compacted log may not change committed entries after its snapshot (§5.4)', () => {
    const run = [turn('a', { commitIndex: 4, log })]
    const commits = (of: typeof log) => turn('b', { commitIndex: 4, log: of })
    expect(judge(committedNeverChanges, [...run, commits(short(3))])).toEqual([])
    expect(judge(committedNeverChanges, [...run, commits(behind(3, 2, '2:w'))])).toHaveLength(1)
  })
})

describe('a snapshot on a disk', () => {
  it('a snapshot on disk counts for the entries that it covers, and for no others (§5.3)', () => {
    const commits = (index: number) => turn('a', { term: 2, commitIndex: index, log })
    const disks = [disk('a', 2, 'a', '1', '1:x', '2:y', '2:z'), snapshotDisk('b', 3, 2)]
    expect(judge(durableCommit, [...disks, commits(3)])).toEqual([])
    expect(judge(durableCommit, [...disks, commits(4)])).toHaveLength(1)
    expect(judge(durableCommit, [disks[0]!, snapshotDisk('b', 3, 1), commits(3)])).toHaveLength(1)
  })

  it('a server may acknowledge the entries that its durable snapshot covers', () => {
    const says = [['a', { type: 'appended', term: 1, match: 3 }]] as const
    const acknowledges = turn('b', { term: 1, says })
    expect(judge(durableBeforeSend, [snapshotDisk('b', 3, 1), acknowledges])).toEqual([])
    expect(judge(durableBeforeSend, [snapshotDisk('b', 2, 1), acknowledges])).toHaveLength(1)
  })
})

describe('servers converge, one by a snapshot', () => {
  const all = applied(batchOf(1, 1, 'x', 'y', 'z'))
  const leads = turn('a', { role: leader, commitIndex: 3, applied: [all] })
  const restored = (index: number, ...more: ReturnType<typeof applied>[]) => [
    turn('b', { role: follower('a'), restore: restores(index) }),
    ...(more.length > 0 ? [turn('b', { role: follower('a'), applied: more })] : []),
  ]
  const ends = (...run: readonly Observation[]) =>
    judge(convergence, [
      started('a'),
      started('b'),
      leads,
      healed,
      invoked(1, word('w')),
      returned(1, ok),
      ...run,
      ended,
    ])

  it('a server that restored a snapshot converges when it has all later entries', () => {
    expect(ends(...restored(3))).toEqual([])
    expect(ends(...restored(2, applied(batchOf(3, 1, 'z'))))).toEqual([])
  })

  it('a server that restored a snapshot is reported when a later entry is missing or different', () => {
    expect(ends(...restored(2))).toHaveLength(1)
    expect(ends(...restored(2, applied(batchOf(3, 1, 'w'))))).toHaveLength(1)
  })
})
