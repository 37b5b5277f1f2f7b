import { createServer } from 'node:net'
import { describe, expect, it } from 'vitest'
import { testServers } from './harness.ts'
import { clock } from './clock.ts'
import { heartbeat, roundsFrom, type TestPeer } from './testPeer.ts'
import { connectRaw, type RawClient } from './rawClient.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { LONG } from '../../support/releaseTier.ts'

const { addresses, run, closing } = testServers()

const told = ({ notices }: TestPeer, code: string): string[] =>
  notices.filter((notice) => notice.code === code).map(({ message }) => message)

/** An address that counts connections and closes them. */
async function door(): Promise<{ at: string; calls: () => number }> {
  let calls = 0
  const server = createServer((socket) => {
    calls++
    socket.destroy()
  }).listen(0, '127.0.0.1')
  closing({ close: () => server.close() })
  await eventually(() => server.listening, 'the door')
  const { port } = server.address() as { port: number }
  return { at: `127.0.0.1:${port}`, calls: () => calls }
}

async function called(
  at: string,
  hello: Parameters<RawClient['sendHello']>[0],
): Promise<RawClient> {
  const stranger = closing(await connectRaw(at))
  stranger.sendHello(hello)
  return stranger
}

/** Ten idle timeouts of 2 s, and a little more. */
const PATIENCE_MS = 21_000

const slow = { backoff: [1_000, 1_000] as const, random: () => 1, connectTimeout: 600_000 }

describe('a discovered peer that is not connected', () => {
  it(
    'a discovered peer is dialled at once, then after delays, until it was not used for a while',
    LONG,
    async () => {
      const [removed, named] = [await door(), await door()]
      const { scheduler, pass } = clock()
      const at = await addresses('z')
      // The server with the greater id waits a moment before it dials, unless it has a message to send.
      const z = run('z', { z: at['z']!, n: named.at }, { ...slow, scheduler })
      const calls = async (who: typeof named, more: number): Promise<void> => {
        const before = who.calls()
        await eventually(() => {
          pass(100)
          return who.calls() >= before + more
        }, 'calls')
      }
      z.sendAt('d', removed.at, heartbeat(1))
      pass(0)
      await eventually(() => removed.calls() === 1, 'the first call')
      expect(named.calls()).toBe(0)
      await calls(removed, 3)
      for (let i = 0; i < 4; i++) {
        pass(PATIENCE_MS / 2)
        z.send('d', heartbeat(2))
      }
      await calls(removed, 3)

      pass(PATIENCE_MS)
      await calls(named, 2)
      const before = removed.calls()
      await calls(named, 10)
      expect(removed.calls()).toBe(before)

      z.send('d', heartbeat(3))
      await calls(named, 2)
      expect(removed.calls()).toBe(before)
      z.sendAt('d', removed.at, heartbeat(4))
      await calls(removed, 2)
    },
  )

  it('an unused discovered peer is forgotten with its messages; connection numbers still grow', async () => {
    const { scheduler, pass } = clock()
    const at = await addresses('a')
    const a = run('a', at, { scheduler })
    await a.noticed('listening')
    const comes = (): Promise<RawClient> => called(at['a']!, { from: 'b' })
    const first = await comes()
    expect(await first.opened()).toBe(1)
    first.leave()
    await a.noticed('peer-disconnected')
    a.send('b', heartbeat(1))
    pass(PATIENCE_MS)
    a.send('b', heartbeat(2))
    const second = await comes()
    expect(await second.opened()).toBe(2)
    a.send('b', heartbeat(3))
    const { head } = await second.received('message')
    expect(second.frames.filter(({ type }) => type === 'message')).toHaveLength(1)
    expect(head.at(-8)).toBe(3)
  })

  it('failures of a forgotten peer are reported again after it is discovered again', async () => {
    const { scheduler, pass } = clock()
    const at = await addresses('a', 'd')
    const a = run('a', { a: at['a']! }, { ...slow, scheduler })
    for (const times of [1, 2]) {
      a.sendAt('d', at['d']!, heartbeat(1))
      await eventually(() => {
        pass(100)
        return told(a, 'peer-unreachable').length === times
      }, 'it to be told')
      pass(PATIENCE_MS)
    }
  })

  it('a discovered peer keeps its waiting messages until it is forgotten', async () => {
    const { scheduler, pass } = clock()
    const at = await addresses('a')
    const a = run('a', at, { scheduler })
    await a.noticed('listening')
    const first = await called(at['a']!, { from: 'b' })
    await first.opened()
    first.leave()
    await a.noticed('peer-disconnected')
    a.send('b', heartbeat(1))
    pass(PATIENCE_MS - 2_000)
    const second = await called(at['a']!, { from: 'b' })
    await second.received('message')
  })

  it('a handshake that ends after its peer was forgotten closes the connection', async () => {
    const { scheduler, pass } = clock()
    const at = await addresses('b')
    const b = run('b', at, { scheduler, helloTimeout: 600_000 })
    await b.noticed('listening')
    const a = await called(at['b']!, { from: 'a', to: 'b' })
    await a.received('welcome')
    pass(PATIENCE_MS)
    a.open(1)
    a.send(heartbeat(1))
    await a.closed()
    expect(b.received).toEqual([])
    expect(told(b, 'peer-connected')).toEqual([])
  })
})

it('a peer that has moved is not dialled at its old address', async () => {
  const [before, after] = [await door(), await door()]
  const { scheduler, pass } = clock()
  const at = await addresses('a')
  const a = run('a', { a: at['a']! }, { ...slow, scheduler })
  for (const where of [before, after]) {
    a.sendAt('d', where.at, heartbeat(1))
    const calls = before.calls()
    await eventually(() => {
      pass(100)
      return where.calls() === 3
    }, 'calls')
    expect(before.calls()).toBe(where === before ? 3 : calls)
  }
})

it('a peer in `peers` is dialled for ever', async () => {
  const named = await door()
  const { scheduler, pass } = clock()
  const at = await addresses('a')
  run('a', { a: at['a']!, n: named.at }, { ...slow, scheduler })
  for (let i = 1; i <= 3; i++) {
    const before = named.calls()
    await eventually(() => {
      pass(100)
      return named.calls() > before
    }, 'a call')
    pass(3 * PATIENCE_MS)
  }
})

it('a discovered peer that is connected stays, even if no messages are sent', LONG, async () => {
  const at = await addresses('a')
  const a = run('a', at, { idleTimeout: 100 })
  await a.noticed('listening')
  const b = await called(at['a']!, { from: 'b' })
  await b.opened()
  const pings = (): number => b.frames.filter(({ type }) => type === 'ping').length
  await eventually(() => pings() > 60, 'more pings than there are in ten idle timeouts')
  a.send('b', heartbeat(1))
  await b.received('message')
  expect([b.isClosed, told(a, 'peer-disconnected')]).toEqual([false, []])
})

describe('the limit on discovered peers', () => {
  const crowd = async (at: string, size: number): Promise<RawClient[]> => {
    const strangers: RawClient[] = []
    for (let i = 0; i < size; i++) {
      strangers.push(await called(at, { from: `b${i}` }))
      await strangers.at(-1)!.opened()
    }
    return strangers
  }

  it('there are at most 64 discovered peers, and room again when some are forgotten [F64] [F72]', async () => {
    const { scheduler, pass } = clock()
    const at = await addresses('a', 'n')
    const a = run('a', at, { scheduler })
    await a.noticed('listening')
    const strangers = await crowd(at['a']!, 64)
    const late = await called(at['a']!, { from: 'c' })
    expect(await late.refused()).toBe('there are 64 servers already that `peers` does not name')
    await a.noticed('peer-refused', /64 servers already/)
    // Servers in `peers` do not count, and a known server may connect again.
    await (await called(at['a']!, { from: 'n' })).opened()
    await (await called(at['a']!, { from: 'b0' })).opened()

    for (const stranger of strangers.slice(1)) stranger.leave()
    await eventually(() => told(a, 'peer-disconnected').length >= 63, 'them to be gone')
    expect(await (await called(at['a']!, { from: 'c' })).refused()).toMatch(/64 servers already/)
    pass(PATIENCE_MS)
    await (await called(at['a']!, { from: 'c' })).opened()
  })

  it('servers that connected by themselves make room for those in the configuration', async () => {
    const { scheduler, pass } = clock()
    const at = await addresses('a', 'd', 'e', 'f')
    const a = run('a', { a: at['a']! }, { scheduler })
    await a.noticed('listening')
    const stranger = await called(at['a']!, { from: 'b' })
    await stranger.opened()
    a.sendAt('d', at['d']!, heartbeat(1))
    const d = run('d', { d: at['d']! })
    await eventually(() => {
      pass(50)
      return roundsFrom(d, 'a').includes(1)
    }, 'd to be reached')
    const others = await crowd(at['a']!, 62)
    others[0]!.answers = stranger.answers = true
    for (const id of ['e', 'f']) {
      a.sendAt(id, at[id]!, heartbeat(2))
      const newcomer = run(id, { [id]: at[id]! })
      await eventually(() => {
        pass(50)
        return roundsFrom(newcomer, 'a').includes(2)
      }, `${id} to be reached`)
    }
    await stranger.closed()
    await others[0]!.closed()
    const lost = told(a, 'peer-disconnected')
    expect(lost).toEqual(
      ['b', 'b0'].map((id) => `lost ${id}: it was removed to make room for another server`),
    )
    a.send('d', heartbeat(3))
    await eventually(() => roundsFrom(d, 'a').includes(3), 'd to hear still')
  })

  it('the discovered peer that was unused for longest makes room', async () => {
    const { scheduler, pass } = clock()
    const at = await addresses('a', 'x')
    const a = run('a', { a: at['a']! }, { scheduler, idleTimeout: 600_000 })
    await a.noticed('listening')
    const peers = await crowd(at['a']!, 64)
    for (const i of peers.keys()) a.send(`b${i}`, heartbeat(1))
    pass(150_000)
    for (const i of peers.keys()) if (i !== 7) a.send(`b${i}`, heartbeat(2))
    a.sendAt('x', at['x']!, heartbeat(3))
    await peers[7]!.closed()
    expect(told(a, 'peer-disconnected')).toEqual([
      'lost b7: it was removed to make room for another server',
    ])
    expect(peers.filter(({ isClosed }) => isClosed)).toHaveLength(1)
  })
})
