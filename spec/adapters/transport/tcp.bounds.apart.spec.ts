import { Socket } from 'node:net'
import { describe, expect, it, vi } from 'vitest'
import type { TcpOptions } from '../../../adapters/transport/tcp.ts'
import type { Envelope } from '../../../lib/protocol/messages.ts'
import { testServers } from './harness.ts'
import { bigAppend } from './messages.ts'
import { meet, heartbeat, roundsFrom, type TestPeer } from './testPeer.ts'
import { ping, connectRaw, type RawClient } from './rawClient.ts'
import { decode } from '../../../adapters/transport/codec.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { liveBufferBytes } from '../../support/memory.ts'

const { addresses, run, closing } = testServers()

const MIB = 1024 * 1024

/** A server `a`, and a raw client as `b` that reads only when the test says so. */
async function slowReader(more: Partial<TcpOptions> = {}): Promise<{ a: TestPeer; b: RawClient }> {
  const peers = await addresses('a', 'b')
  const a = run('a', peers, { idleTimeout: 60_000, ...more })
  await a.noticed('listening')
  const b = closing(await connectRaw(peers['a']!))
  b.sendHello({})
  await b.opened()
  return { a, b }
}

/** First indexes of the appends that `b` received. */
const indexesTo = (b: RawClient): number[] =>
  b.frames.flatMap((item) => {
    if (item.type !== 'message') return []
    const message = decode(item.head, item.body)
    return message.type === 'append' ? [message.prevIndex + 1] : []
  })

describe('a peer that does not read', () => {
  it('a peer that does not read takes at most maxQueueBytes: the oldest messages are dropped [F3] [F72]', async () => {
    const { a, b } = await slowReader({ maxQueueBytes: 4 * MIB })
    b.socket.pause()
    const before = liveBufferBytes()
    for (let i = 1; i <= 300; i++) {
      a.send('b', bigAppend(1, MIB, i))
      // One turn of the event loop for each, so that the socket can send.
      await new Promise((resolve) => setImmediate(resolve))
    }
    expect(liveBufferBytes() - before).toBeLessThan(80 * MIB)
    const overflow = await a.noticed('queue-overflow', /over 4194304 bytes wait for b/)
    expect(overflow.peer).toBe('b')
    expect(a.notices.filter(({ code }) => code === 'queue-overflow').length).toBeLessThan(60)

    b.socket.resume()
    await eventually(() => indexesTo(b).at(-1) === 300, 'the newest', {
      instead: () => indexesTo(b),
    })
    const came = indexesTo(b)
    expect(came).toEqual([...came].sort((x, y) => x - y))
    expect(came.slice(0, 2)).toEqual([1, 2])
    expect(came.slice(-3)).toEqual([298, 299, 300])
    expect(came.length).toBeLessThan(30)
  })

  it('messages of a peer that does not read still arrive, and it gets answers when it reads again', async () => {
    const { a, b } = await slowReader({ maxQueueBytes: MIB, idleTimeout: 300 })
    b.socket.pause()
    const speaking = setInterval(() => b.send(heartbeat(1)), 20)
    for (let i = 1; i <= 40; i++) a.send('b', bigAppend(1, MIB, i))
    await eventually(() => a.received.length > 40, 'more than the idle timeout of heartbeats')
    b.write(ping(7))
    b.socket.resume()
    await b.received('pong')
    clearInterval(speaking)
    expect(a.notices.map(({ code }) => code)).not.toContain('peer-disconnected')
  })
})

it('a peer that sends pings and does not read gets a limited number of pongs', async () => {
  const { a, b } = await slowReader()
  b.answers = false
  b.socket.pause()
  const pings = Buffer.concat(Array.from({ length: 10_000 }, () => ping(1)))
  for (let i = 0; i < 100; i++) {
    await new Promise((resolve) => b.socket.write(pings, resolve))
  }
  b.send(heartbeat(1))
  await eventually(() => a.received.length === 1, 'all pings to be read')
  a.send('b', heartbeat(2))
  b.socket.resume()
  await b.received('message')
  const pongs = b.frames.filter(({ type }) => type === 'pong').length
  // The operating system's buffers, and 2 MiB at 26 bytes each.
  expect(pongs).toBeLessThan(800_000)
})

it('messages that wait for a peer are dropped with its connection', async () => {
  const { a, b } = await slowReader()
  b.socket.pause()
  for (let i = 1; i <= 40; i++) a.send('b', bigAppend(1, MIB, i))
  await new Promise((resolve) => setImmediate(resolve))
  b.leave()
  await a.noticed('peer-disconnected')
  const { message } = await a.noticed('listening')
  const again = closing(await connectRaw(/127\.0\.0\.1:\d+/.exec(message)![0]))
  again.sendHello({})
  await again.opened()
  a.send('b', heartbeat(1))
  await again.received('message')
  expect(indexesTo(again)).toEqual([])
})

describe('a disconnected peer', () => {
  it('few messages wait for a disconnected peer, and these are the newest', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers)
    const before = liveBufferBytes()
    for (let i = 1; i <= 100; i++) a.send('b', bigAppend(1, MIB, i))
    for (let i = 1; i <= 20_000; i++) a.send('b', heartbeat(i))
    expect(liveBufferBytes() - before).toBeLessThan(110 * MIB)
    const heard: Envelope[] = []
    const b = run('b', peers)
    await eventually(() => roundsFrom(b, 'a').at(-1) === 20_000, 'the newest', {
      instead: () => heard,
    })
    const rounds = roundsFrom(b, 'a')
    expect(rounds.length).toBeLessThanOrEqual(1_024)
    expect(rounds).toEqual(rounds.map((_, i) => 20_000 - rounds.length + 1 + i))
    expect(b.received.length).toBe(rounds.length)
  })

  it('a restarted peer gets no messages that waited for its earlier incarnation [F1]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers)
    const b = run('b', peers)
    await meet(a, b)
    b.stop()
    await a.noticed('peer-disconnected')
    a.send('b', heartbeat(1), heartbeat(2))
    const again = run('b', peers)
    await meet(a, again)
    expect(again.received).toEqual([])
  })
})

describe('messages of one turn', () => {
  it('all small messages of a turn go out in one write', async () => {
    const { a, b } = await slowReader()
    const write = vi.spyOn(Socket.prototype, 'write')
    for (let i = 1; i <= 1_000; i++) a.send('b', heartbeat(i))
    const came = (): number => b.frames.filter(({ type }) => type === 'message').length
    await eventually(() => came() === 1_000, 'all')
    expect(write).toHaveBeenCalledTimes(1)
    write.mockRestore()
  })

  it('all messages of a turn go out in one system call, even with large entries between them', async () => {
    const { a, b } = await slowReader()
    const writev = vi.spyOn(Socket.prototype, '_writev')
    for (let i = 1; i <= 5; i++) a.send('b', bigAppend(1, 10_000, i), heartbeat(i))
    await eventually(() => b.frames.filter(({ type }) => type === 'message').length === 10, 'all')
    expect(writev).toHaveBeenCalledTimes(1)
    writev.mockRestore()
  })
})
