import { describe, expect, it } from 'vitest'
import { logOf } from '../harness/entries.ts'
import { append } from '../harness/messages.ts'
import { leader, messagesOf, proposal, type Server } from '../harness/server.ts'
import { applied, bytesOf, keptOf, markOf, restoreAll, snapshotNow } from '../harness/snapshots.ts'
import { sumOf } from '../harness/disk.ts'

const installed = (term: number, index: number, end: number) =>
  ({ type: 'installed', term, index, end }) as const
const appended = (term: number, match: number) => ({ type: 'appended', term, match }) as const
const rejected = (term: number, prevIndex: number, hintIndex = 0, hintTerm = 0) =>
  ({ type: 'rejected', term, prevIndex, hintIndex, hintTerm }) as const
const pulsed = (term: number, round: number) => ({ type: 'heartbeatReply', term, round }) as const

/** A leader of term 3 whose log begins behind entry 5, which a snapshot of 400 bytes stands for. */
function sender(length = 400): Server {
  const server = leader({
    snapshot: keptOf(5, 2, length),
    base: { index: 5, term: 2 },
    log: [2, 2],
    checkQuorum: false,
  })
  restoreAll(server)
  server.saveAll()
  return server
}

/** What it sends while its disk does everything that it is asked. */
function sentBy(server: Server, to: string) {
  const sent = []
  while (server.disk.asked.length > 0) sent.push(...messagesOf(server.work(), to))
  return sent
}

describe('a leader whose log begins behind what a follower needs', () => {
  it('sends the first chunk of its snapshot, with the metadata', () => {
    const server = sender()
    const asked = server.receive('b', rejected(3, 7))
    expect(asked.disk).toEqual([
      { type: 'readChunk', index: 5, offset: 0, reader: 'b', canReplace: true },
    ])
    expect(messagesOf(asked, 'b')).toEqual([])
    const bytes = bytesOf(400).subarray(0, 150)
    expect(sentBy(server, 'b')).toEqual([
      {
        type: 'install',
        term: 3,
        index: 5,
        indexTerm: 2,
        members: markOf(5).members,
        offset: 0,
        bytes,
        isLast: false,
        checksum: 0,
      },
    ])
  })

  it('sends chunk after chunk, the next when the last one is written, and the checksum with the last', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    expect(sentBy(server, 'b')).toMatchObject([{ offset: 0, isLast: false }])
    server.receive('b', installed(3, 5, 150))
    expect(sentBy(server, 'b')).toMatchObject([{ offset: 150, isLast: false }])
    server.receive('b', installed(3, 5, 300))
    expect(sentBy(server, 'b')).toMatchObject([
      { offset: 300, isLast: true, checksum: sumOf(bytesOf(400)) },
    ])
  })

  it('goes on with entries when the follower has all of it, and not before [bug 63]', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    sentBy(server, 'b')
    const step = server.receive('b', installed(3, 5, 150))
    expect(server.progress('b')).toMatchObject({ match: 0, next: 1 })
    expect(messagesOf(step, 'b')).toEqual([])
    const done = server.receive('b', appended(3, 5))
    expect(messagesOf(done, 'b')).toMatchObject([{ type: 'append', prevIndex: 5, prevTerm: 2 }])
    expect(server.progress('b')).toMatchObject({
      match: 5,
      snapshotSend: undefined,
      probing: false,
    })
  })

  it('counts the reply to a chunk as contact, but not as an acknowledgement', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    server.now += 50
    server.receive('b', installed(3, 5, 150))
    expect(server.progress('b').contact).toBe(server.now)
    expect(server.state.commitIndex).toBe(5)
  })

  it("sends the snapshot to a follower whose entries before the log's start are of an earlier term", () => {
    const server = sender()
    server.receive('b', rejected(3, 7, 7, 1))
    expect(server.progress('b').snapshotSend).toMatchObject({ index: 5, offset: 0 })
  })

  it('sends no append and names no term of an entry that it does not have any more [bug 18]', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    const step = server.take({ type: 'heartbeatTimeout' })
    expect(messagesOf(step, 'b')).toMatchObject([{ type: 'heartbeat', commit: 0, commitTerm: 0 }])
    const { round } = server.leader
    expect(messagesOf(server.receive('b', pulsed(3, round)), 'b')).toEqual([])
    expect(messagesOf(server.take(proposal(1, 'x')), 'b')).toEqual([])
  })

  it('sends no append when entries in flight are compacted [bug 18]', () => {
    const server = leader({ log: [1, 1, 1], snapshotEntries: 4, maxInflightMessages: 1 })
    const { term } = server.state
    server.receive('b', rejected(term, 3, 1, 1))
    expect(server.progress('b').inflight).toHaveLength(1)
    server.receive('c', appended(term, 4))
    server.take(applied(4))
    snapshotNow(server)
    expect(server.state.log.base.index).toBe(4)
    server.take({ type: 'heartbeatTimeout' })
    const step = server.receive('b', pulsed(term, server.leader.round))
    expect(messagesOf(step, 'b').filter(({ type }) => type === 'append')).toEqual([])
  })

  it('sends a chunk again when heartbeats are answered and the chunk is not', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    sentBy(server, 'b')
    const rounds = [1, 2, 3, 4].map(() => {
      server.now += 50
      server.take({ type: 'heartbeatTimeout' })
      server.receive('b', pulsed(3, server.leader.round))
      return sentBy(server, 'b').filter(({ type }) => type === 'install').length
    })
    expect(rounds.reduce((sum, count) => sum + count)).toBe(1)
    expect(rounds[0]).toBe(0)
  })

  it('does not repeat a chunk that was slow to arrive, while the follower writes it', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    sentBy(server, 'b')
    for (let i = 0; i < 10; i++) {
      server.now += 50
      server.take({ type: 'heartbeatTimeout' })
      server.receive('b', pulsed(3, 0))
    }
    server.receive('b', pulsed(3, server.leader.round))
    expect(sentBy(server, 'b').filter(({ type }) => type === 'install')).toEqual([])
  })

  it("waits for a chunk's reply, however many heartbeats reads cause meanwhile", () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    sentBy(server, 'b')
    const resent = (): number => {
      server.take({ type: 'heartbeatTimeout' })
      server.receive('b', pulsed(3, server.leader.round))
      return sentBy(server, 'b').filter(({ type }) => type === 'install').length
    }
    for (let i = 0; i < 100; i++) expect(resent()).toBe(0)
    server.now += server.config.electionTimeoutMin
    expect(resent()).toBe(1)
    for (let i = 0; i < 100; i++) expect(resent()).toBe(0)
  })

  it('sends nothing again to a follower that is silent', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    sentBy(server, 'b')
    for (let i = 0; i < 20; i++) server.take({ type: 'heartbeatTimeout' })
    expect(sentBy(server, 'b')).toEqual([])
  })

  it('continues at the offset that the follower names', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    sentBy(server, 'b')
    server.receive('b', installed(3, 5, 300))
    expect(sentBy(server, 'b')).toMatchObject([{ offset: 300 }])
    server.receive('b', installed(3, 5, 0))
    expect(sentBy(server, 'b')).toMatchObject([{ offset: 0 }])
  })

  it('ignores a reply about another snapshot', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    sentBy(server, 'b')
    const { snapshotSend } = server.progress('b')
    server.receive('b', installed(3, 4, 150))
    server.receive('c', installed(3, 5, 150))
    expect(server.progress('b').snapshotSend).toEqual(snapshotSend)
    expect(server.progress('c').snapshotSend).toBeUndefined()
    expect(sentBy(server, 'b')).toEqual([])
  })

  it('begins with the newer snapshot when the disk no longer has the one that it sent', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    sentBy(server, 'b')
    server.receive('c', appended(3, 8))
    server.take(applied(8))
    server.now += 1000
    server.take({ type: 'snapshotWanted', ticket: 1 })
    expect(server.state.snapshots.writing).toBeDefined()
    snapshotNow(server)
    expect(server.state.snapshots.latest?.index).toBe(8)
    server.receive('b', installed(3, 5, 150))
    const sent = sentBy(server, 'b')
    expect(sent).toMatchObject([{ type: 'install', index: 8, offset: 0 }])
  })

  it('lets that follower commit nothing, because the term of its last entry is compacted', () => {
    const server = leader({ log: [1, 1, 1], snapshotEntries: 4, maxInflightMessages: 1 })
    const { term } = server.state
    server.receive('b', appended(term, 2))
    server.receive('c', appended(term, 4))
    server.take(applied(4))
    snapshotNow(server)
    expect(server.progress('b')).toMatchObject({ match: 2 })
    expect(messagesOf(server.take({ type: 'heartbeatTimeout' }), 'b')).toMatchObject([
      { type: 'heartbeat', commit: 2, commitTerm: 0 },
    ])
  })

  it('does not send a chunk for an offset that the follower has left', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    const read = server.disk.work()!
    server.receive('b', installed(3, 5, 150))
    expect(messagesOf(server.take(read))).toEqual([])
    expect(sentBy(server, 'b')).toMatchObject([{ offset: 150 }])
  })

  it('does not send a chunk of one snapshot as a chunk of the next', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    const read = server.disk.work()!
    server.receive('c', appended(3, 8))
    server.take(applied(8))
    server.now += 1000
    server.take({ type: 'snapshotWanted', ticket: 1 })
    snapshotNow(server)
    expect(messagesOf(server.take(read), 'b')).toEqual([])
    expect(server.progress('b').snapshotSend).toMatchObject({ index: 8, offset: 0 })
  })

  it('sends no chunk that was read before it stepped down', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    server.receive('c', append(4, [7, 2], logOf([4], 8)))
    expect(server.role).toBe('follower')
    expect(sentBy(server, 'b')).toEqual([])
  })

  it('sends a snapshot to two followers at once, each at its own offset', () => {
    const server = sender()
    server.receive('b', rejected(3, 7))
    server.receive('c', rejected(3, 7))
    sentBy(server, 'b')
    server.receive('b', installed(3, 5, 150))
    expect(server.progress('b').snapshotSend?.offset).toBe(150)
    expect(server.progress('c').snapshotSend?.offset).toBe(0)
  })
})
