import { describe, expect, it } from 'vitest'
import type {
  ForwardRejected,
  Forward,
  Forwarded,
  Message,
} from '../../../lib/protocol/messages.ts'
import type { Answer } from '../../../lib/protocol/turn.ts'
import { carrying, Cluster } from './harness/cluster.ts'
import { batchOf, entriesIn } from './harness/entries.ts'
import { heartbeat } from './harness/messages.ts'
import { follower, leader, messagesOf, proposal, type Options } from './harness/server.ts'

const forward = true

/** Three servers of which `a` leads. */
function led(options: Options = {}): Cluster {
  const cluster = new Cluster('abc', { forward, ...options })
  cluster.elect('a')
  return cluster
}

/** What was answered to proposals, in this order. */
const told = ({ answers }: Cluster): Answer['type'][] => answers.map(({ type }) => type)

const texts = (cluster: Cluster, id: string): string[] =>
  entriesIn(cluster.server(id).state.log).map(({ text }) => text)

const passing = carrying('forward')
const accepting = carrying('forwarded')

describe('a follower', () => {
  it('forwards the proposals of a turn in one message, and learns their positions', () => {
    const cluster = led()
    cluster.propose('b', 'x', 'y')
    const [passed] = cluster.wire.map(({ message }) => message as Forward)
    expect(cluster.wire).toHaveLength(1)
    expect(passed).toMatchObject({ type: 'forward', sequence: 0, lowest: 0, count: 2 })
    cluster.settle()
    expect(cluster.answers).toMatchObject([{ type: 'accepted', index: 2, term: 1 }])
    expect(texts(cluster, 'c').slice(1)).toEqual(['x', 'y'])
  })

  it('that has joined and knows no configuration learns the positions, too', () => {
    const server = follower({ id: 'd', voters: '', term: 1, forward })
    server.receive('b', heartbeat(1))
    const [passed] = messagesOf(server.take(proposal(7, 'x')), 'b') as Forward[]
    const { channel, sequence } = passed!
    const accepted: Message = { type: 'forwarded', term: 1, channel, sequence, index: 9 }
    expect(server.receive('c', accepted).answers).toEqual([])
    expect(server.receive('b', accepted).answers).toMatchObject([{ type: 'accepted', index: 9 }])
  })

  it('keeps the kind of a batch that it forwards', () => {
    const cluster = led()
    const { bytes } = batchOf(1, 1, ['x'])
    cluster.turn('b', { type: 'proposed', ticket: 7, kind: 'request', count: 1, bytes })
    cluster.settle()
    expect(cluster.server('a').state.log.batches.at(-1)).toMatchObject({ kind: 'request' })
  })

  it('names the leader if it may not forward, and refuses without a leader', () => {
    const without = led({ forward: false })
    without.propose('b', 'x')
    expect(without.wire).toEqual([])
    expect(without.answers).toMatchObject([{ type: 'notLeader', leader: 'a' }])
    const alone = new Cluster('abc', { forward })
    alone.propose('b', 'x')
    expect(alone.answers).toMatchObject([{ type: 'notLeader', leader: undefined }])
  })

  it('limits the forwarded bytes that have no reply yet [bug 52]', () => {
    const cluster = led({ maxInflightBytes: 20 })
    for (const text of ['12345678', '12345678', 'y']) cluster.propose('b', text)
    expect(told(cluster)).toEqual(['overloaded'])
    expect(cluster.wire.filter(passing)).toHaveLength(2)
    cluster.settle()
    cluster.propose('b', 'z')
    cluster.settle()
    expect(told(cluster)).toEqual(['overloaded', 'accepted', 'accepted', 'accepted'])
  })

  it('limits the forwarded batches that have no reply yet', () => {
    const cluster = led({ maxInflightMessages: 2 })
    for (const text of ['x', 'y', 'z']) cluster.propose('b', text)
    expect(told(cluster)).toEqual(['overloaded'])
  })
})

describe('a message that is lost', () => {
  it.each([
    ['on its way to the leader', passing],
    ['on its way back', accepting],
  ])('%s is repeated at the second heartbeat, and the batch is appended once', (_, lost) => {
    const cluster = led()
    cluster.propose('b', 'x')
    cluster.propose('b', 'y')
    for (let i = 0; i < 4; i++) {
      cluster.drop(lost)
      cluster.deliver()
    }
    expect(told(cluster)).toEqual([])
    cluster.heartbeat('a')
    cluster.settle()
    expect(told(cluster)).toEqual([])
    cluster.heartbeat('a')
    cluster.settle()
    expect(told(cluster)).toEqual(['accepted', 'accepted'])
    expect(texts(cluster, 'a').slice(1)).toEqual(['x', 'y'])
  })

  it('is not sent again while the leader answers', () => {
    const cluster = led()
    for (const text of ['x', 'y', 'z']) {
      cluster.propose('b', text)
      cluster.heartbeat('a')
      cluster.settle()
    }
    expect(texts(cluster, 'a').slice(1)).toEqual(['x', 'y', 'z'])
    cluster.propose('b', 'late')
    cluster.heartbeat('a')
    cluster.deliver(carrying('heartbeat'))
    expect(cluster.wire.filter(passing)).toHaveLength(1)
  })
})

describe('a leader', () => {
  const first = { channel: 9, lowest: 0, isRequest: false, count: 1 } as const
  const passed = (sequence: number, more: Partial<Forward> = {}): Message => ({
    type: 'forward',
    term: 1,
    sequence,
    ...first,
    bytes: batchOf(1, 1, [`${sequence}`]).bytes,
    ...more,
  })
  const repliesOf = (sent: readonly { readonly message: Message }[]) =>
    sent
      .map(({ message }) => message)
      .filter((message): message is Forwarded | ForwardRejected =>
        ['forwarded', 'declined'].includes(message.type),
      )

  it('appends a repeated batch once, and repeats its reply [F1]', () => {
    const server = leader()
    const [once] = repliesOf(server.receive('b', passed(0)).send)
    const last = server.state.log.lastIndex
    const [again] = repliesOf(server.receive('b', passed(0)).send)
    expect(again).toEqual(once)
    expect(server.state.log.lastIndex).toBe(last)
  })

  it('postpones a batch that arrives early, so that batches keep their order [F1]', () => {
    const server = leader()
    const { lastIndex } = server.state.log
    expect(repliesOf(server.receive('b', passed(1)).send)).toEqual([])
    expect(server.state.log.lastIndex).toBe(lastIndex)
    const replies = repliesOf(server.receive('b', passed(0), passed(1)).send)
    expect(replies).toMatchObject([{ index: lastIndex + 1 }, { index: lastIndex + 2 }])
  })

  it('repeats a refusal, even if it could accept the batch by now', () => {
    const server = leader({ maxUncommittedBytes: 9 })
    server.take(proposal(1, '123456'))
    const [declined] = repliesOf(server.receive('b', passed(0)).send)
    expect(declined).toMatchObject({ type: 'declined', isShortOfSpace: false, isLeaving: false })
    server.saveAll()
    const { lastIndex } = server.state.log
    server.receive('b', { type: 'appended', term: 1, match: lastIndex })
    server.take({ type: 'applied', index: lastIndex, batches: [] })
    expect(server.take(proposal(2, 'x')).answers).toMatchObject([{ type: 'accepted' }])
    expect(repliesOf(server.receive('b', passed(0)).send)).toEqual([declined])
  })

  it('forgets a reply that the follower has received, but still recognises the batch', () => {
    const server = leader()
    server.receive('b', passed(0))
    server.receive('b', passed(1, { lowest: 1 }))
    expect(server.leader.channels).toMatchObject([{ next: 2, replies: [{ sequence: 1 }] }])
    const { lastIndex } = server.state.log
    expect(server.receive('b', passed(0)).send).toEqual([])
    expect(server.state.log.lastIndex).toBe(lastIndex)
  })

  it('keeps the incarnations of a follower apart, and appends no batch of an earlier one again', () => {
    const server = leader()
    server.receive('b', passed(0, { channel: 1 }))
    server.receive('b', passed(0, { channel: 2 }))
    const { lastIndex } = server.state.log
    server.receive('b', passed(0, { channel: 1 }))
    server.receive('b', passed(0, { channel: 2 }))
    server.receive('c', passed(0, { channel: 1 }))
    expect(server.state.log.lastIndex).toBe(lastIndex + 1)
  })

  it('that has served 1,024 incarnations steps down, so that a new term serves the next', () => {
    const server = leader()
    for (let channel = 0; channel < 1_024; channel++) server.receive('b', passed(0, { channel }))
    expect(server.role).toBe('leader')
    server.receive('b', passed(0, { channel: 1_024 }))
    expect(server.role).toBe('follower')
  })

  it('that has stepped down does not reply, because it may have appended the batch', () => {
    const server = leader()
    server.receive('b', passed(0))
    server.now += 1000
    server.take({ type: 'quorumTimeout' })
    expect(server.role).toBe('follower')
    expect(server.receive('b', passed(0)).send).toEqual([])
  })

  it('drops invalid forwarded batches', () => {
    const server = leader()
    for (const more of [{ lowest: 2 }, { count: 0 }]) server.receive('b', passed(1, more))
    server.receive('b', passed(70_000))
    expect(server.state.invalidMessages).toBe(3)
  })
})

describe('a forwarded batch without a reply', () => {
  it('has an unknown outcome once another server leads', () => {
    const cluster = led()
    cluster.propose('b', 'x')
    cluster.deliver(passing)
    cluster.drop(accepting)
    cluster.settle('b')
    cluster.elect('c', 'a')
    cluster.settle()
    expect(told(cluster)).toEqual(['unanswered'])
    expect(texts(cluster, 'b')).toContain('x')
  })

  it('is answered when the same leader is heard again in its term', () => {
    const cluster = led()
    cluster.propose('b', 'x')
    cluster.drop()
    cluster.pass(200)
    cluster.timeout('b')
    expect(cluster.server('b').role).toBe('precandidate')
    cluster.drop()
    expect(told(cluster)).toEqual([])
    cluster.heartbeat('a')
    cluster.settle()
    cluster.heartbeat('a')
    cluster.settle()
    expect(told(cluster)).toEqual(['accepted'])
    expect(texts(cluster, 'c').slice(1)).toEqual(['x'])
  })

  it('is not confused with the batches for the next leader', () => {
    const cluster = led()
    cluster.propose('b', 'x')
    cluster.deliver(passing)
    const late = cluster.take(accepting)
    cluster.elect('c', 'a')
    cluster.propose('b', 'y')
    for (const envelope of late) cluster.hand(envelope)
    expect(told(cluster)).toEqual(['unanswered'])
    cluster.settle()
    expect(cluster.answers[1]).toMatchObject({ type: 'accepted', term: 2 })
  })

  it('is answered in the order of forwarding, whatever the order of the replies', () => {
    const cluster = led()
    cluster.propose('b', 'x')
    cluster.propose('b', 'y')
    cluster.deliver(passing)
    for (const envelope of [...cluster.take(accepting)].reverse()) cluster.hand(envelope)
    expect(cluster.answers).toMatchObject([{ type: 'accepted', index: 2 }])
    for (let round = 0; round < 2; round++) {
      cluster.heartbeat('a')
      cluster.settle()
    }
    expect(cluster.answers).toMatchObject([{ index: 2 }, { index: 3 }])
  })
})

describe('a leader that cannot accept proposals', () => {
  it('tells the follower why', () => {
    const cluster = led()
    cluster.turn('a', { type: 'space', isShort: true })
    cluster.propose('b', 'x')
    cluster.deliver(passing)
    cluster.deliver(carrying('declined'))
    cluster.transfer('a', 'c')
    cluster.turn('a', { type: 'space', isShort: false })
    cluster.propose('b', 'y')
    cluster.deliver(passing)
    cluster.deliver(carrying('declined'))
    expect(told(cluster).filter((type) => type !== 'kept')).toEqual(['noSpace', 'notLeader'])
  })
})
