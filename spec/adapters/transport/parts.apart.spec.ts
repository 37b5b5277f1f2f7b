import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { isDeepStrictEqual } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import { decode } from '../../../adapters/transport/codec.ts'
import { frame, FrameReader, type Frame, type Malformed } from '../../../adapters/net/frame.ts'
import { Parts } from '../../../adapters/transport/tcp/parts.ts'
import { MessageWriter } from '../../../adapters/transport/tcp/messageWriter.ts'
import type { Message } from '../../../lib/protocol/messages.ts'
import { clock } from './clock.ts'
import { testServers } from './harness.ts'
import { bigAppend } from './messages.ts'
import { heartbeat, type TestPeer } from './testPeer.ts'
import { ping, connectRaw, type RawClient } from './rawClient.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

const MIB = 1024 * 1024

/** The frames of a message in parts. */
function framesOf(message: Message): Uint8Array[] {
  const parts = new Parts({ from: 'a', to: 'b', message })
  const frames = [parts.begin()]
  while (!parts.isOver) frames.push(Buffer.concat(parts.next()))
  return frames
}

const whole = (message: Message): Uint8Array => {
  const sheet = new MessageWriter()
  sheet.add(message)
  return Buffer.concat(sheet.finish())
}

function read(bytes: Uint8Array, size: number, limit = 4 * MIB): (Frame | Malformed)[] {
  const reader = new FrameReader(limit)
  const frames: (Frame | Malformed)[] = []
  for (let at = 0; at < bytes.length; at += size) {
    // Sockets use the memory of a chunk again.
    const chunk = new Uint8Array(bytes.subarray(at, at + size))
    reader.push(chunk)
    for (let next = reader.next(); next !== undefined; next = reader.next()) {
      frames.push(next.type === 'malformed' ? next : { ...next, head: next.head.slice() })
      if (next.type === 'malformed') return frames
    }
    chunk.fill(0xee)
  }
  return frames
}

describe('a message in parts', () => {
  const large = bigAppend(7, 150_000)
  const frames = framesOf(large)

  it.each([1_000, 65_536, 10 * MIB])(
    'a message in parts is joined from chunks of %i bytes',
    (size) => {
      const between = frames.flatMap((bytes, i) => [
        bytes,
        whole(heartbeat(i)),
        whole(bigAppend(1, 9, i + 1)),
      ])
      const came = read(Buffer.concat(between), size)
      const messages = came.map((item) =>
        item.type === 'malformed' ? item : decode(item.head, item.body),
      )
      const last = 2 * (frames.length - 1)
      expect(isDeepStrictEqual(messages[last], large)).toBe(true)
      expect(messages.filter(({ type }) => type === 'heartbeat')).toEqual(
        frames.map((_, i) => heartbeat(i)),
      )
      const { body, bodyCrc } = came[last] as Frame
      expect(bodyCrc).toBe(crc32(body))
    },
  )

  it('a message in parts can have several batches', () => {
    const [first] = large.batches
    const second = { ...bigAppend(3, 150_000).batches[0]!, index: 8 }
    const message = { ...large, batches: [first!, second] }
    const [came] = read(Buffer.concat(framesOf(message)), 65_536) as [Frame]
    expect(isDeepStrictEqual(decode(came.head, came.body), message)).toBe(true)
  })

  it('parts that do not fit their announcement are refused', () => {
    const [begin, part] = frames as [Uint8Array, Uint8Array]
    const reasonOf = (...all: Uint8Array[]): unknown => read(Buffer.concat(all), MIB).at(-1)
    const refused = (reason: RegExp): object => ({
      type: 'malformed',
      reason: expect.stringMatching(reason) as string,
    })
    expect(reasonOf(part)).toEqual(refused(/more than is missing/))
    expect(reasonOf(...frames, part)).toEqual(refused(/more than is missing/))
    expect(reasonOf(begin, begin)).toEqual(
      refused(/a second message in parts before the first has ended/),
    )
    expect(reasonOf(frame('large', new Uint8Array(9)))).toEqual(refused(/without a body/))
    expect(reasonOf(frame('large'))).toEqual(refused(/without a body/))
    const damaged = part.slice()
    damaged[1_000]! ^= 1
    expect(reasonOf(begin, damaged)).toEqual(refused(/checksum of the body/))
  })

  it('a message in parts that is too long is refused before any memory is reserved for it [F53]', () => {
    const before = process.memoryUsage().arrayBuffers
    const [refused] = read(frame('large', new Uint8Array(30).fill(0xff)), MIB)
    expect(refused).toEqual({
      type: 'malformed',
      reason: '4294967295 bytes in parts: at most 4194304 are allowed',
    })
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(MIB)
  })
})

const { addresses, run, closing } = testServers()

/** A server `a`, and a raw client as `b` that reads only when the test says so. */
async function slowReader(
  incarnation: string,
  more: Parameters<typeof run>[2] = {},
): Promise<{ a: TestPeer; b: RawClient }> {
  const peers = await addresses('a', 'b')
  const a = run('a', peers, { idleTimeout: 60_000, ...more })
  await a.noticed('listening')
  const b = closing(await connectRaw(peers['a']!))
  b.sendHello({ incarnation })
  await b.opened()
  return { a, b }
}

const typesOf = ({ frames }: RawClient): string[] =>
  frames.flatMap((item) => (item.type === 'message' ? [decode(item.head, item.body).type] : []))

/** More bytes than any operating system buffers for a socket. */
const huge = bigAppend(1, 40 * MIB)

it('other messages arrive while a large one is being sent in parts', async () => {
  const { a, b } = await slowReader('new+parts')
  b.socket.pause()
  a.send('b', huge)
  await new Promise((resolve) => setImmediate(resolve))
  const next = bigAppend(1, 1, 2)
  a.send('b', next, heartbeat(1), { type: 'vote', term: 1, pre: false, granted: true })
  b.socket.resume()
  await eventually(() => typesOf(b).length === 4, 'everything')
  expect(typesOf(b)).toEqual(['heartbeat', 'vote', 'append', 'append'])
  const [, , first, second] = b.frames.filter(({ type }) => type === 'message') as Frame[]
  expect(Buffer.compare(first!.body, huge.batches[0]!.bytes)).toBe(0)
  expect(decode(second!.head, second!.body)).toEqual(next)
})

/** Resolves with the next socket that a server of this process accepts. */
const nextAccepted = (): Promise<Socket> =>
  new Promise((resolve) => {
    const onSocket = (message: unknown) => resolve((message as { socket: Socket }).socket)
    subscribe('net.server.socket', onSocket)
    onTestFinished(() => void unsubscribe('net.server.socket', onSocket))
  })

it('a message that takes long to arrive is reported until it is whole', async () => {
  const { scheduler, pass } = clock()
  const accepted = nextAccepted()
  const { a, b } = await slowReader('new+parts', { scheduler })
  const receiving = await accepted
  const bytes = whole(bigAppend(1, 9_000))
  const reports = []
  for (let at = 0; at < bytes.length; at += 1_000) {
    const read = once(receiving, 'data')
    b.write(bytes.subarray(at, at + 1_000))
    await read
    reports.push(
      a.notices.filter(({ code, peer }) => code === 'peer-sending' && peer === 'b').length,
    )
    pass(50)
  }
  expect(reports).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 8])
  expect(a.received).toHaveLength(1)
})

it('a silent peer that reads slowly stays connected, and one that does not read is disconnected', async () => {
  const { scheduler, pass } = clock()
  const accepted = nextAccepted()
  const { a, b } = await slowReader('new+parts', { scheduler, idleTimeout: 2_000 })
  const sending = await accepted
  const sent = () => sending.bytesWritten - sending.writableLength
  b.answers = false
  b.socket.pause()
  a.send('b', huge)
  for (let i = 0; i < 8; i++) {
    // The buffers of the operating system hide megabytes, so `b` reads until `a` can see it, and no more.
    for (const before = sent(); sent() === before || sending.writableLength === 0;) {
      expect(sending.writable).toBe(true)
      b.socket.read()
      await nextTurn()
    }
    pass(500)
  }
  expect(a.notices.map(({ code }) => code)).not.toContain('peer-disconnected')
  for (let i = 0; i < 12; i++) {
    await new Promise((resolve) => setImmediate(resolve))
    pass(500)
  }
  await a.noticed('peer-disconnected', /silent for too long/)
  b.write(ping())
})
