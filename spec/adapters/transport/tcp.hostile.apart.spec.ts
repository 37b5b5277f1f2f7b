// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { frame } from '../../../adapters/net/frame.ts'
import { encodeHello, encodeNumber } from '../../../adapters/net/hello.ts'
import { MessageWriter } from '../../../adapters/transport/tcp/messageWriter.ts'
import { testServers } from './harness.ts'
import { anyMessage, bigAppend } from './messages.ts'
import { meet, heartbeat, reach, type TestPeer } from './testPeer.ts'
import { ping, connectRaw, type RawClient } from './rawClient.ts'
import type { TcpOptions } from '../../../adapters/transport/tcp.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { withFeatures } from '../../../adapters/transport/tcp/features.ts'
import { LONG } from '../../support/releaseTier.ts'

const { addresses, run, closing } = testServers()

/** The server `a` alone. It knows the addresses of `b` and `c`. */
async function alone(more: Partial<TcpOptions> = {}): Promise<{ a: TestPeer; at: string }> {
  const peers = await addresses('a', 'b', 'c')
  const a = run('a', peers, { idleTimeout: 60_000, ...more })
  await a.noticed('listening')
  return { a, at: peers['a']! }
}

const come = async (at: string): Promise<RawClient> => closing(await connectRaw(at))

/** A raw client that was accepted as `b`. */
async function asB(at: string, incarnation = 'stranger'): Promise<RawClient> {
  const stranger = await come(at)
  stranger.sendHello({ incarnation })
  await stranger.opened()
  return stranger
}

const header = (length: number, type = 1): Uint8Array => {
  const bytes = new Uint8Array(18)
  bytes.set([1, type, length, length >>> 8, length >>> 16, length >>> 24], 4)
  return bytes
}

describe('before the hello', () => {
  it.each([65_537, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1])(
    'a frame of %i bytes before the hello ends the connection, and reserves no memory [F53] [F54] [F63] [bug 65]',
    async (length) => {
      const { a, at } = await alone()
      const before = process.memoryUsage().arrayBuffers
      const stranger = await come(at)
      stranger.write(header(length))
      await stranger.closed()
      await a.noticed('bad-frame', /at most 65536 are allowed/)
      expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(1 << 20)
      expect(stranger.bytes).toBe(0)
    },
  )

  it('garbage before the hello ends the connection [F55] [F57]', async () => {
    const { a, at } = await alone()
    for (const garbage of ['GET / HTTP/1.1\r\nHost: a\r\n\r\n', '\x16\x03\x01\x02\x00'.repeat(9)]) {
      const stranger = await come(at)
      stranger.write(Buffer.from(garbage, 'latin1'))
      await stranger.closed()
    }
    await a.noticed('bad-frame', /version/)
    expect(a.received).toEqual([])
  })

  it('any other frame before the hello ends the connection, and reaches nobody [F62] [F61]', async () => {
    const { a, at } = await alone()
    const sheet = new MessageWriter()
    sheet.add(heartbeat(1, Number.MAX_SAFE_INTEGER))
    const hello = encodeHello({
      cluster: 'spec',
      from: 'b',
      to: 'a',
      incarnation: withFeatures('x'),
    })
    for (const first of [
      Buffer.concat(sheet.finish()),
      ping(),
      frame('open', encodeNumber(1)),
      frame('welcome', hello),
      frame('hello', hello.subarray(0, 9)),
      frame('hello', Uint8Array.from([...hello, 0])),
      frame('hello', Uint8Array.of(1, 0xff, 1, 65, 1, 65, 1, 65)),
    ]) {
      const stranger = await come(at)
      stranger.write(first)
      await stranger.closed()
    }
    expect(a.received).toEqual([])
    expect(a.notices.filter(({ code }) => code === 'peer-connected')).toEqual([])
  })

  it('a connection without a hello ends in time, even if a byte arrives now and then [F56]', async () => {
    const { a, at } = await alone({ helloTimeout: 200 })
    const began = performance.now()
    const silent = await come(at)
    const slow = await come(at)
    const hello = frame(
      'hello',
      encodeHello({ cluster: 'spec', from: 'b', to: 'a', incarnation: withFeatures('x') }),
    )
    let sent = 0
    const drip = setInterval(() => slow.write(hello.subarray(sent, ++sent)), 20)
    await Promise.all([silent.closed(), slow.closed()])
    clearInterval(drip)
    expect(performance.now() - began).toBeGreaterThanOrEqual(200)
    await a.noticed('peer-refused', /no handshake within 200 ms/)
  })

  it('many unfinished handshakes are limited, and do not keep out a peer for long [F64] [F72]', async () => {
    const { a, at } = await alone({ helloTimeout: 500 })
    const crowd = await Promise.all(Array.from({ length: 60 }, () => come(at)))
    await eventually(
      () => crowd.filter(({ isClosed }) => isClosed).length >= 28,
      'some to be sent away',
    )
    expect(crowd.filter(({ isClosed }) => isClosed)).toHaveLength(28)
    await a.noticed('peer-refused', /too many unfinished handshakes/)
    expect(a.notices.length).toBeLessThan(20)
    await eventually(() => crowd.every(({ isClosed }) => isClosed), 'the rest to run out of time')
    await asB(at)
  })
})

describe('the hello', () => {
  it.each(['z', '__proto__'])(
    'an unknown server called %s is refused with unknownPeers: reject',
    async (from) => {
      const { a, at } = await alone({ unknownPeers: 'reject' })
      const stranger = await come(at)
      stranger.sendHello({ from })
      expect(await stranger.refused()).toBe(
        `"${from}" is not among the servers that \`peers\` names`,
      )
      await stranger.closed()
      await a.noticed('peer-refused', /is not among the servers/)
    },
  )

  it.each([
    [
      'another cluster [F67]',
      { cluster: 'other' },
      /to cluster "other", and this server to "spec"/,
    ],
    ['a server without an id', { from: '' }, /"" cannot be the id of a server/],
    ['an id that is too long', { from: 'x'.repeat(240) }, /cannot be the id of a server/],
    [
      "a server with this server's id [F36] [F66]",
      { from: 'a' },
      /the id "a", which is this server's/,
    ],
    ['a server that looks for another one [F67]', { to: 'c' }, /dialled as "c", but it is "a"/],
  ])('a hello of %s is refused, and both ends report why', async (_, hello, reason) => {
    const { a, at } = await alone()
    const stranger = await come(at)
    stranger.sendHello(hello)
    expect(await stranger.refused()).toMatch(reason)
    await stranger.closed()
    await a.noticed('peer-refused', reason)
    expect(stranger.frames.map(({ type }) => type)).toEqual(['refuse'])
  })

  it('control characters in a hello do not reach the log', async () => {
    const { a, at } = await alone({ unknownPeers: 'reject' })
    const stranger = await come(at)
    stranger.sendHello({ from: `evil\n\u001b[31m${'x'.repeat(200)}` })
    const { message } = await a.noticed('peer-refused', /evil/)
    // eslint-disable-next-line no-control-regex
    expect(message).not.toMatch(/[\u0000-\u001f]/)
    expect(message.length).toBeLessThan(250)
  })

  it('the sender of a message is the server that the hello named, whatever the message says [bug 64]', async () => {
    const { a, at } = await alone()
    const b = await come(at)
    const c = await come(at)
    b.sendHello({ from: 'b' })
    c.sendHello({ from: 'c' })
    await Promise.all([b.opened(), c.opened()])
    b.send(heartbeat(1))
    c.send(heartbeat(2))
    await eventually(() => a.received.length === 2, 'both')
    const heard = a.received.map(({ from, to, message }) => [from, to, message])
    expect(heard).toContainEqual(['b', 'a', heartbeat(1)])
    expect(heard).toContainEqual(['c', 'a', heartbeat(2)])
  })

  it('a second hello ends the connection', async () => {
    const { a, at } = await alone()
    const b = await asB(at)
    b.sendHello({})
    await b.closed()
    await a.noticed('bad-frame', /type hello on an open connection/)
  })

  it('a dialled server that has another id is refused [F69]', async () => {
    const peers = await addresses('a', 'b', 'c')
    const c = run('c', { c: peers['c']!, b: peers['a']! })
    const a = run('a', { a: peers['a']!, b: peers['c']! }, { backoff: [5, 5] })
    await a.noticed('peer-refused', /refused.*dialled as .*b.*but it is .*c/)
    await c.noticed('peer-refused', /dialled as "b", but it is "c"/)
    expect([a, c].flatMap(({ notices }) => notices.map(({ code }) => code))).not.toContain(
      'peer-connected',
    )
  })
})

describe('on an open connection', () => {
  it('a malformed frame ends only its own connection, and the peer can connect again [F53] [F55] [F57] [F58]', async () => {
    const peers = await addresses('a', 'b', 'c')
    const a = run('a', peers, { maxFrameBytes: 100_000 })
    const c = run('c', peers)
    await meet(a, c)
    const append = new MessageWriter()
    append.add({ ...bigAppend(1, 10, 5), prevTerm: 9 })
    const flipped = new MessageWriter()
    flipped.add(bigAppend(3, 10))
    const corrupt = Buffer.concat(flipped.finish())
    corrupt[corrupt.length - 1]! ^= 1
    const wrong: [Uint8Array, RegExp][] = [
      [header(100_001, 7), /100001 bytes: at most 100000/],
      [header(2 ** 32 - 1, 7), /at most 100000/],
      [corrupt, /checksum of the body/],
      [Buffer.concat(append.finish()), /prevTerm 9 is after term 2/],
      [frame('message', Uint8Array.of(77)), /code 77/],
      [frame('ping', Uint8Array.of(1)), /ping without a number/],
      [frame('open', encodeNumber(9)), /type open/],
      [frame('refuse'), /type refuse/],
    ]
    for (const [i, [bytes, reason]] of wrong.entries()) {
      const b = await asB(peers['a']!, `run ${i}`)
      b.send(heartbeat(i + 1))
      b.write(bytes)
      b.send(heartbeat(999))
      await b.closed()
      // Five notices with one code are allowed in a second.
      if (i < 5) await a.noticed('bad-frame', reason)
      await eventually(
        () => a.received.filter(({ from }) => from === 'b').length > i,
        'the heartbeat before',
      )
    }
    const rounds = a.received.map(({ message }) => message.type === 'heartbeat' && message.round)
    expect(rounds).toEqual(wrong.map((_, i) => i + 1))
    await meet(a, c)
    expect(a.notices.filter(({ code, peer }) => code !== 'peer-connected' && peer === 'c')).toEqual(
      [],
    )
  })

  it('half a frame on an open connection delivers nothing [F55]', async () => {
    const { a, at } = await alone()
    const b = await asB(at)
    const sheet = new MessageWriter()
    sheet.add(bigAppend(100, 1_000))
    b.write(Buffer.concat(sheet.finish()).subarray(0, 50_000))
    b.socket.end()
    await b.closed()
    await a.noticed('peer-disconnected')
    expect(a.received).toEqual([])
  })

  it(
    'whole messages arrive however they are cut, and mutated ones never do [F55] [F57] [F58]',
    LONG,
    async () => {
      const { a, at } = await alone({ maxFrameBytes: 1 << 20 })
      const change = fc.record({
        at: fc.nat(),
        by: fc.integer({ min: 1, max: 255 }),
        cut: fc.nat(),
      })
      let run = 0
      await fc.assert(
        fc.asyncProperty(
          fc.array(anyMessage, { minLength: 1, maxLength: 4 }),
          change,
          async (said, item) => {
            a.received.length = 0
            const sheet = new MessageWriter()
            for (const message of said) sheet.add(message)
            const wire = Buffer.concat(sheet.finish())
            const b = await asB(at, `fuzz ${run++}`)
            const cut = item.cut % wire.length
            b.write(wire.subarray(0, cut), wire.subarray(cut))
            await eventually(() => a.received.length === said.length, 'the messages')
            expect(a.received.map(({ message }) => message)).toEqual(said)
            const altered = Buffer.from(wire)
            altered[item.at % wire.length]! ^= item.by
            b.socket.end(altered)
            await b.closed()
            for (const { message } of a.received.slice(said.length))
              expect(said).toContainEqual(message)
            expect(a.error).toBeUndefined()
          },
        ),
        { numRuns: 60 },
      )
    },
  )

  it('random bytes on many connections do not disturb the other servers', LONG, async () => {
    const peers = await addresses('a', 'b', 'c')
    const [a, c] = [run('a', peers, { helloTimeout: 100 }), run('c', peers)]
    await meet(a, c)
    await fc.assert(
      fc.asyncProperty(fc.uint8Array({ minLength: 1, maxLength: 300 }), async (bytes) => {
        const stranger = await come(peers['a']!)
        stranger.write(bytes)
        await stranger.closed()
      }),
      { numRuns: 30 },
    )
    await reach(c, a)
    await reach(a, c)
    expect(a.received).toEqual([])
  })
})

it('a message that every peer would refuse is not sent, and the connection stays [F58]', async () => {
  const peers = await addresses('a', 'b')
  const [a, b] = [run('a', peers, { maxFrameBytes: 65_536 }), run('b', peers)]
  await meet(a, b)
  a.send('b', heartbeat(NaN), bigAppend(1, 70_000), heartbeat(2))
  await eventually(() => b.received.length > 0, 'the right one')
  expect(b.received.map(({ message }) => message)).toEqual([heartbeat(2)])
  await a.noticed('bad-message', /round is NaN/)
  await a.noticed('bad-message', /over maxFrameBytes 65536/)
  expect(a.notices.map(({ code }) => code)).not.toContain('peer-disconnected')
})

it.each([{}, { secret: 'x'.repeat(32) }])(
  'unfinished handshakes end with the transport, with %j',
  async (more) => {
    const { a, at } = await alone({ helloTimeout: 60_000, ...more })
    const [silent, speaking] = [await come(at), await come(at)]
    speaking.write(header(100))
    await new Promise((resolve) => setImmediate(resolve))
    a.stop()
    await silent.closed()
    await speaking.closed()
  },
)
