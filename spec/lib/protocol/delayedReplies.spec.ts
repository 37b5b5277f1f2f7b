import { describe, expect, it } from 'vitest'
import type { Message } from '../../../lib/protocol/messages.ts'
import { isDeferrable } from '../../../lib/protocol/additions/shortcuts/deferral.ts'
import {
  follower,
  leader,
  proposal,
  received,
  type Options,
  type Server,
} from './harness/server.ts'

const reply = (term: number): Message => ({ type: 'heartbeatReply', term, round: 1 })

/** A leader of term 2 whose followers have everything. */
function atRest(options: Options = {}): Server {
  const server = leader({ ...options, log: [1] })
  for (const id of ['b', 'c']) server.receive(id, { type: 'appended', term: 2, match: 2 })
  server.take({ type: 'heartbeatTimeout' })
  return server
}

const mayWait = (server: Server, message: Message, from = 'b'): boolean =>
  isDeferrable(server.state, { ...received(from, 'a', message), at: 0 })

describe('a reply to a heartbeat', () => {
  it('may be delayed while nothing depends on it', () => {
    expect(mayWait(atRest(), reply(2))).toBe(true)
  })

  it('is urgent when a read waits for a quorum', () => {
    const server = atRest()
    server.take({ type: 'read', ticket: 1 })
    expect(mayWait(server, reply(2))).toBe(false)
  })

  it('is urgent when a lease depends on it', () => {
    const server = atRest()
    server.state = { ...server.state, config: { ...server.config, lease: 100 } }
    expect(mayWait(server, reply(2))).toBe(false)
  })

  it('is urgent when it may reveal a loss', () => {
    const server = atRest()
    server.take(proposal(1, 'x'))
    expect(mayWait(server, reply(2))).toBe(false)
  })

  it('is urgent when it is of another term, or from an unknown peer', () => {
    expect(mayWait(atRest(), reply(3))).toBe(false)
    expect(mayWait(atRest(), reply(2), 'stranger')).toBe(false)
  })

  it('waits only at a leader, and no timer does', () => {
    expect(mayWait(follower({ term: 2 }), reply(2))).toBe(false)
    expect(isDeferrable(atRest().state, { type: 'heartbeatTimeout', at: 0 })).toBe(false)
  })
})

const ack = (match: number): Message => ({ type: 'appended', term: 2, match })

/** Entry 3 is on its way to both followers, and to the leader's disk. */
function sending(options: Options = {}): Server {
  const server = atRest(options)
  server.take(proposal(1, 'x'))
  return server
}

/** The leader's disk and `b` have committed entry 3. */
function committed(options: Options = {}): Server {
  const server = sending(options)
  server.save()
  server.receive('b', ack(3))
  return server
}

describe('an acknowledgement', () => {
  it('is urgent when its entry is not committed', () => {
    expect(mayWait(sending(), ack(3))).toBe(false)
  })

  it('may be delayed behind a quorum, while the heartbeat that tells the commit is due', () => {
    expect(mayWait(committed({ shortcuts: false }), ack(3), 'c')).toBe(true)
  })

  it('is urgent when it lets the leader announce the commit', () => {
    expect(mayWait(committed(), ack(3), 'c')).toBe(false)
  })

  it('is urgent once that heartbeat has left without the commit', () => {
    const server = committed({ shortcuts: false })
    server.take({ type: 'heartbeatTimeout' })
    expect(mayWait(server, ack(3), 'c')).toBe(false)
  })

  it('is urgent when a transfer waits for it', () => {
    const server = committed({ shortcuts: false })
    server.take({ type: 'transferWanted', ticket: 2, to: 'c' })
    expect(mayWait(server, ack(3), 'c')).toBe(false)
  })

  it('is urgent when it opens the window for further entries', () => {
    const server = sending()
    server.state = { ...server.state, config: { ...server.config, maxInflightMessages: 1 } }
    server.save()
    server.receive('b', ack(3))
    server.take(proposal(2, 'y'))
    server.save()
    server.receive('b', ack(4))
    expect(mayWait(server, ack(3), 'c')).toBe(false)
  })
})

describe("a save of the leader's disk", () => {
  const saveMayWait = (server: Server): boolean =>
    isDeferrable(server.state, { ...server.disk.complete(), at: 0 })

  it('may be delayed while no follower has the entry', () => {
    expect(saveMayWait(sending())).toBe(true)
  })

  it('is urgent when it completes a quorum', () => {
    const server = sending()
    server.receive('b', ack(3))
    expect(saveMayWait(server)).toBe(false)
  })

  it('is urgent behind a quorum, because overloaded callers wait for it', () => {
    const server = sending()
    for (const id of ['b', 'c']) server.receive(id, ack(3))
    expect(saveMayWait(server)).toBe(false)
  })
})
