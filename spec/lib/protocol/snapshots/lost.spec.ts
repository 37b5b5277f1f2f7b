import { describe, expect, it } from 'vitest'
import { leader, messagesOf, type Server } from '../harness/server.ts'
import { captured, keptOf, restoreAll } from '../harness/snapshots.ts'

const LOST = { type: 'notice', source: 'storage', code: 'snapshot-lost', message: '' } as const

/** A leader that has begun to send its snapshot of 400 bytes, and has applied nothing after it. */
function sender(): Server {
  const base = { index: 5, term: 2 }
  const server = leader({ snapshot: keptOf(5, 2, 400), base, log: [2, 2], checkQuorum: false })
  restoreAll(server)
  server.saveAll()
  server.receive('b', { type: 'rejected', term: 3, prevIndex: 7, hintIndex: 0, hintTerm: 0 })
  sentBy(server)
  return server
}

function sentBy(server: Server) {
  const sent = []
  while (server.disk.asked.length > 0) sent.push(...messagesOf(server.work(), 'b'))
  return sent
}

function replace(server: Server) {
  server.take(captured({ index: 5, term: 2 }, 0, 100, true))
  return sentBy(server)
}

describe('a leader whose storage has lost the snapshot', () => {
  it('reads no more of it, takes one of the same entry, and sends that', () => {
    const server = sender()
    expect(server.take(LOST)).toMatchObject({ capture: 'first', disk: [] })
    expect(replace(server)).toMatchObject([{ type: 'install', index: 5, offset: 0, isLast: true }])
    expect(server.state.snapshots).toMatchObject({ isLost: false, writing: undefined })
  })

  it('ends the transfer of a follower that has more bytes than the new snapshot', () => {
    const server = sender()
    server.take(LOST)
    replace(server)
    server.receive('b', { type: 'installed', term: 3, index: 5, end: 150 })
    const read = { type: 'chunkRead', reader: 'b', index: 5, offset: 150, isLast: false } as const
    const step = server.take({ ...read, bytes: undefined, checksum: undefined })
    expect(messagesOf(step, 'b')).toMatchObject([{ offset: 150, isLast: true, checksum: 0 }])
  })

  it('pauses before it replaces the replacement', () => {
    const server = sender()
    server.take(LOST)
    replace(server)
    expect(server.take(LOST).capture).toBeUndefined()
    server.now += 10 * server.state.config.electionTimeoutMax
    expect(server.take({ type: 'heartbeatTimeout' }).capture).toBe('first')
  })

  it('lets a caller wait for the new snapshot', () => {
    const server = sender()
    server.take(LOST)
    server.take({ type: 'snapshotWanted', ticket: 1 })
    expect(server.state.snapshots.waiting).toHaveLength(1)
    replace(server)
    expect(server.state.snapshots.waiting).toEqual([])
  })
})
