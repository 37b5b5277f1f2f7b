// @module-tag search
import { expect, it } from 'vitest'
import { seeded } from '../../../extensions/testing/seeded.ts'
import { namingEntry } from '../../../lib/protocol/entries/naming.ts'
import { RaftError } from '../../../lib/protocol/errors.ts'
import { termAt } from '../../../lib/protocol/log.ts'
import type { Message } from '../../../lib/protocol/messages.ts'
import type { State } from '../../../lib/protocol/state.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import { sumOf } from './harness/disk.ts'
import { batchOf, logOf } from './harness/entries.ts'
import { candidate, follower, leader, proposal, type Fact, type Server } from './harness/server.ts'
import { runsOf, seedsOf } from '../../support/searches.ts'

const SEEDS = runsOf(Number(process.env['MESSAGE_RUNS'] ?? 600))

type Pick = <T>(...choices: T[]) => T

/** Its numbers are close to those of the receiver, which would ignore most others. */
function anyMessage({ log, ...state }: State, identity: string, pick: Pick): Message {
  const near = (n: number) => Math.max(0, n + pick(-2, -1, 0, 0, 0, 0, 1, 2))
  const term = near(state.term)
  const anyIndex = () => near(pick(0, state.commitIndex, log.lastIndex, log.lastIndex))
  const [index, commit, flag] = [anyIndex(), anyIndex(), pick(true, false)]
  const indexTerm = near(termAt(log, index) ?? term)
  const { members } = state.config
  const { bytes } = batchOf(1, 1, ['x'])
  const batches =
    index === 0 && flag
      ? [namingEntry({ index: 1, term }, { identity, members })]
      : logOf(pick([], [near(term)], [indexTerm, term]), index + 1)
  const append = {
    type: 'append',
    term,
    prevIndex: index,
    prevTerm: indexTerm,
    batches,
    commit,
  } as const
  const chunk = { offset: 0, bytes, isLast: pick(true, flag), checksum: sumOf(bytes) }
  const slot = { channel: 1, sequence: near(0) }
  return pick<Message>(
    ...[append, append, append],
    {
      type: 'requestVote',
      term,
      pre: flag,
      handedOver: pick(true, false),
      lastIndex: index,
      lastTerm: indexTerm,
    },
    { type: 'vote', term, pre: flag, granted: pick(true, true, false) },
    { type: 'appended', term, match: index },
    { type: 'rejected', term, prevIndex: commit, hintIndex: index, hintTerm: indexTerm },
    { type: 'heartbeat', term, commit: index, commitTerm: indexTerm, round: near(0) },
    { type: 'heartbeatReply', term, round: near(1) },
    { type: 'readIndex', term, ticket: 1 },
    { type: 'readIndexReply', term, ticket: 1, index },
    { type: 'install', term, index, indexTerm, members, ...chunk },
    { type: 'installed', term, index, end: near(0) },
    { type: 'timeoutNow', term },
    { type: 'forward', term, ...slot, lowest: 0, isRequest: false, count: 1, bytes },
    { type: 'forwarded', term, ...slot, index },
  )
}

function anyFact({ state, disk }: Server, pick: Pick): Fact | undefined {
  switch (pick('message', 'message', 'message', 'save', 'work', 'own')) {
    case 'save':
      return disk.pending.length > 0 ? disk.complete() : undefined
    case 'work':
      // A storage compacts only what it has saved.
      if (disk.asked[0]?.type === 'forget' && disk.pending.length > 0) return disk.complete()
      return disk.asked.length > 0 ? disk.work() : undefined
    case 'own':
      return pick<Fact>({ type: 'electionTimeout' }, { type: 'heartbeatTimeout' }, proposal(1, 'x'))
    case 'message':
      return anyArrival(state, pick)
  }
}

function anyArrival(state: State, pick: Pick): Fact {
  const id = pick(state.cluster.identity.id ?? 'a', 'a', 'b').padStart(32, '0')
  const identity = { id, isConfirmed: pick(true, false, false) }
  const message = anyMessage(state, id, pick)
  return {
    type: 'received',
    envelope: { from: pick('b', 'b', 'c', 'x'), to: 'a', identity, message },
  }
}

const machineReplies = ({ restore, committed, state }: Step): Fact[] => [
  ...(restore ? [{ type: 'pieceRestored', index: restore.mark.index, isLast: true } as const] : []),
  ...(committed.length > 0
    ? [{ type: 'applied', index: state.applyingIndex, batches: [] } as const]
    : []),
]

const PASTS = { 'an empty log': { identitySeed: '' }, entries: { log: [1, 1, 2] } }
const cases = Object.entries({ follower, candidate, leader }).flatMap(([role, start]) =>
  Object.entries(PASTS).map(([disk, past]) => ({ role, start, disk, past })),
)

it.each(cases)('no message makes a $role with $disk break an invariant', ({ start, past }) => {
  const broken: string[] = []
  let steps = 0
  for (const seed of seedsOf(SEEDS)) {
    const random = seeded(seed)
    const pick: Pick = (...choices) => choices[Math.floor(random() * choices.length)]!
    const server = start({ ...past, shortcuts: pick(true, false), forward: true })
    let replies: Fact[] = []
    try {
      for (let turn = 0; turn < 60; turn++, steps++) {
        server.now += pick(0, 1, 150)
        const facts = Array.from({ length: pick(1, 2, 6) }, () => anyFact(server, pick) ?? [])
        replies = machineReplies(server.take(...replies, ...facts.flat()))
      }
    } catch (error) {
      // Other errors of ours prove that the cluster is broken, as these peers are.
      if (!(error instanceof RaftError) || error.message.includes('false step'))
        broken.push(`seed ${seed}: ${String(error)}`)
    }
  }
  expect(broken).toEqual([])
  expect(steps).toBeGreaterThan(10 * SEEDS)
})

/** Has got all of a snapshot that ends with entry 2 of term 2, and its disk is writing it. */
function receiver(): Server {
  const server = follower({ log: [1, 1, 1], preVote: false })
  const bytes = Uint8Array.of(1)
  const chunk = { offset: 0, bytes, isLast: true, checksum: sumOf(bytes) }
  const { members } = server.config
  server.receive('b', { type: 'install', term: 2, index: 2, indexTerm: 2, members, ...chunk })
  return server
}

it('a snapshot that contradicts a commit of the meantime names its sender', () => {
  const server = receiver()
  server.receive('b', { type: 'heartbeat', term: 2, commit: 3, commitTerm: 1, round: 1 })
  expect(() => server.work()).toThrow('the snapshot of b ends with entry 2 of term 2')
})

it('a leader steps down before a snapshot replaces its log', () => {
  const server = receiver()
  server.now += 1000
  server.take({ type: 'electionTimeout' })
  server.saveAll()
  server.receive('c', { type: 'vote', term: 3, pre: false, granted: true })
  expect(server.role).toBe('leader')
  server.work()
  expect(server.state).toMatchObject({ role: { type: 'follower' }, log: { lastIndex: 2 } })
})
