import { describe, expect, it } from 'vitest'
import { append, emptyLog } from '../../../../lib/protocol/log.ts'
import { initialConfiguration } from '../../../../lib/protocol/members.ts'
import { withhold } from '../../../../lib/protocol/batch.ts'
import type { Append } from '../../../../lib/protocol/messages.ts'
import type { Save } from '../../../../lib/protocol/storage.ts'
import type { NodeId } from '../../../../lib/protocol/types.ts'
import { committedNeverChanges } from '../../../../tools/simulator/checkers/raft/committedNeverChanges.ts'
import { convergence } from '../../../../tools/simulator/checkers/clients/convergence.ts'
import { logMatching } from '../../../../tools/simulator/checkers/raft/logMatching.ts'
import type { Observation } from '../../../../tools/simulator/checkers/observation.ts'
import { snapshotBytesMatch } from '../../../../tools/simulator/checkers/snapshots/snapshotBytesMatch.ts'
import { stateMachineSafety } from '../../../../tools/simulator/checkers/raft/stateMachineSafety.ts'
import { witnessRules } from '../../../../tools/simulator/checkers/members/witnessRules.ts'
import {
  applied,
  batchOf,
  config,
  disk,
  ended,
  follower,
  healed,
  judge,
  leader,
  logOf,
  snapshotDisk,
  started,
  turn,
} from './support.ts'

const group = initialConfiguration(['a', 'b', 'c'], {}, ['c'])

/** A turn of a server in a cluster where c is a witness. */
const turnOf = (id: NodeId, told: Parameters<typeof turn>[1], members = group): Observation =>
  turn(id, {
    members,
    configurations: [members],
    config: { ...config, id, members },
    ...told,
  })

const command = batchOf(1, 1, 'x')
const place = withhold(command)
const sending = (last: typeof command): Append => ({
  type: 'append',
  term: 1,
  prevIndex: 0,
  prevTerm: 0,
  batches: [last],
  commit: 0,
})
const saving = (batch: typeof command): Save => ({
  type: 'save',
  sequence: 1,
  term: 1,
  vote: undefined,
  batches: [batch],
})

describe('witnesses (thesis §11.7.2)', () => {
  it('a witness passes that votes, and gets entries without commands that a full voter has on disk', () => {
    const run = [
      turnOf('a', { term: 1, role: leader }),
      disk('a', 1, 'a', '1:x'),
      turnOf('a', { term: 1, role: leader, says: [['c', sending(place)]] }),
      turnOf('c', { term: 1, role: follower('a'), save: saving(place) }),
      turnOf('b', { term: 1, role: follower('a'), save: saving(command) }),
    ]
    expect(judge(witnessRules, run)).toEqual([])
  })

  it.each<[string, Observation[], string]>([
    ['campaigns', [turnOf('c', { role: { type: 'candidate', votes: new Map() } })], 'candidate'],
    ['leads', [turnOf('c', { role: leader })], 'leader'],
    [
      'is told to campaign',
      [turnOf('a', { role: leader, says: [['c', { type: 'timeoutNow', term: 1 }]] })],
      'transfers the leadership',
    ],
    ['keeps commands', [turnOf('c', { save: saving(command) })], 'saved the commands'],
    [
      'has more than any full voter',
      [
        turnOf('a', { term: 1, role: leader }),
        disk('c', 1, 'a', '1'),
        turnOf('a', { term: 1, role: leader, says: [['c', sending(place)]] }),
      ],
      'before a full voter',
    ],
  ])('a witness is reported that %s', (_, run, said) => {
    expect(judge(witnessRules, run)).toEqual([expect.stringContaining(said)])
  })

  it('too many witnesses are reported', () => {
    const members = initialConfiguration(['a', 'b', 'c'], {}, ['b', 'c'])
    expect(judge(witnessRules, [turnOf('a', {}, members)])).toEqual([
      expect.stringContaining('a majority of a b c'),
    ])
  })

  it('a full server without commands is reported', () => {
    const run = [turnOf('a', {}), turnOf('b', { save: saving(place) })]
    expect(judge(witnessRules, run)).toEqual(['b saved entries from 1 on without their commands'])
  })
})

describe('the data of a witness', () => {
  const held = append(emptyLog(), [command])
  const withoutCommands = append(emptyLog(), [place])

  it('an entry without its command counts as the same entry', () => {
    const run = [
      turnOf('c', {
        log: withoutCommands,
        commitIndex: 1,
        applied: [{ batch: place, results: [] }],
      }),
      turnOf('a', { log: held, commitIndex: 1, applied: [applied(command)] }),
    ]
    for (const make of [logMatching, committedNeverChanges, stateMachineSafety]) {
      expect(judge(make, run)).toEqual([])
      expect(judge(make, [...run].reverse())).toEqual([])
    }
  })

  it('a witness hides no difference between other servers', () => {
    const other = batchOf(1, 1, 'y')
    const run = [
      turnOf('c', {
        log: withoutCommands,
        commitIndex: 1,
        applied: [{ batch: place, results: [] }],
      }),
      turnOf('a', { log: held, commitIndex: 1, applied: [applied(command)] }),
      turnOf('b', { log: logOf('1:y'), commitIndex: 1, applied: [applied(other)] }),
    ]
    for (const make of [logMatching, committedNeverChanges, stateMachineSafety]) {
      expect(judge(make, run)).toHaveLength(1)
    }
  })

  it('only a witness may have an empty snapshot', () => {
    const run = [turnOf('a', {}), snapshotDisk('c', 1, 1)]
    expect(judge(snapshotBytesMatch, run)).toEqual([])
    expect(judge(snapshotBytesMatch, [turnOf('a', {}), snapshotDisk('b', 1, 1)])).toHaveLength(1)
  })

  it('a witness has to reach the same index as its leader at the end', () => {
    const run = (through: boolean): Observation[] => [
      ...['a', 'b', 'c'].map((id) => started(id)),
      healed,
      turnOf('a', { role: leader, applied: [applied(command)] }),
      turnOf('b', { role: follower('a'), applied: [applied(command)] }),
      turnOf('c', {
        role: follower('a'),
        applied: through ? [{ batch: place, results: [] }] : [],
      }),
      ended,
    ]
    expect(judge(convergence, run(true))).toEqual([])
    expect(judge(convergence, run(false))).toEqual(['c has applied 0 entries, but its leader 1'])
  })
})
