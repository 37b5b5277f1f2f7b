import { createServer } from 'node:net'
import { describe, expect, it } from 'vitest'
import { testServers } from './harness.ts'
import { clock } from './clock.ts'
import { freePort } from '../../../tools/rig/ports.ts'
import { meet, heartbeat, reach, roundsFrom, start, type TestPeer } from './testPeer.ts'
import { RawClient, connectRaw, Wire } from './rawClient.ts'
import { tcp } from '../../../adapters/transport/tcp.ts'
import { onApplicationCrash } from '../../../adapters/transport/tcp/crashes.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

const { addresses, run, closing } = testServers()

const nowhere = async (): Promise<string> => `127.0.0.1:${await freePort()}`

const codesOf = ({ notices }: TestPeer): string[] => notices.map(({ code }) => code)

describe('a pair of servers', () => {
  it.each(['a', 'b'])('two servers connect when only %s can reach the other', async (dialler) => {
    const peers = await addresses('a', 'b')
    const blind = async (id: string): Promise<Record<string, string>> =>
      id === dialler ? peers : { ...peers, [id === 'a' ? 'b' : 'a']: await nowhere() }
    await meet(run('a', await blind('a')), run('b', await blind('b')))
  })

  it('two servers have one connection in the end, however often they dial at once', async () => {
    for (let i = 0; i < 10; i++) {
      const peers = await addresses('a', 'b')
      const eager = { backoff: [1, 2] as const }
      const [a, b] = [run('a', peers, eager), run('b', peers, eager)]
      await meet(a, b)
      const said = Array.from({ length: 200 }, (_, i) => i + 1)
      for (const round of said) {
        a.send('b', heartbeat(round))
        b.send('a', heartbeat(round))
      }
      await eventually(() => a.received.length >= 200 && b.received.length >= 200, 'everything')
      expect(roundsFrom(a, 'b')).toEqual(said)
      expect(roundsFrom(b, 'a')).toEqual(said)
      a.stop()
      b.stop()
    }
  })

  it('a server reconnects after a restart, without waiting for a timeout [F6]', async () => {
    const peers = await addresses('a', 'b')
    // With long timeouts, only a connection that is known to be dead is replaced at once.
    const patient = { idleTimeout: 60_000, helloTimeout: 30_000 }
    for (const restarted of ['a', 'b']) {
      const stations = { a: run('a', peers, patient), b: run('b', peers, patient) }
      await meet(stations.a, stations.b)
      const [gone, other] = restarted === 'a' ? [stations.a, stations.b] : [stations.b, stations.a]
      gone.stop()
      await other.noticed('peer-disconnected')
      const back = run(restarted, peers, patient)
      await meet(back, other)
      back.stop()
      other.stop()
    }
  })

  it('notices report when a connection begins and ends', async () => {
    const peers = await addresses('a', 'b')
    const [a, b] = [run('a', peers), run('b', peers)]
    await meet(a, b)
    await a.noticed('peer-connected')
    b.stop()
    const { peer, message, source } = await a.noticed('peer-disconnected')
    expect([peer, source]).toEqual(['b', 'transport'])
    expect(message).toMatch(/lost b/)
    await a.noticed('peer-unreachable', /to b: .*ECONNREFUSED/)
    await a.noticed('peer-down')
  })

  it.each([
    ['an idle TLS socket', { secret: 'a secret that only this spec uses' }, false],
    ['a TLS socket that has just written', { secret: 'a secret that only this spec uses' }, true],
    ['a plain socket that has just written', {}, true],
  ])('a process that crashes says so on %s', async (_, security, hasWritten) => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, security)
    const b = run('b', peers, security)
    await meet(a, b)
    await new Promise(setImmediate)
    if (hasWritten) b.send('a', heartbeat(1))
    await new Promise((resolve) => process.nextTick(resolve))
    onApplicationCrash()
    b.stop()
    expect(await a.noticed('peer-crashed')).toMatchObject({ peer: 'b' })
  })
})

describe('a silent peer', () => {
  const asB = async (at: string, incarnation = 'stranger'): Promise<RawClient> => {
    const stranger = closing(await connectRaw(at))
    stranger.sendHello({ incarnation })
    await stranger.opened()
    return stranger
  }

  it('a silent peer is pinged, and disconnected when it does not answer [F3]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { idleTimeout: 100 })
    await a.noticed('listening')
    const [dead] = [await asB(peers['a']!)]
    dead.answers = false
    await dead.closed()
    await a.noticed('peer-disconnected', /silent for too long/)
    expect(dead.frames.filter(({ type }) => type === 'ping').length).toBeGreaterThanOrEqual(3)
  })

  it('a silent peer stays connected while it answers pings [F3]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { idleTimeout: 100 })
    await a.noticed('listening')
    const alive = await asB(peers['a']!)
    await eventually(
      () => alive.frames.filter(({ type }) => type === 'ping').length >= 10,
      'ten pings',
    )
    expect(alive.isClosed).toBe(false)
    expect(codesOf(a)).not.toContain('peer-disconnected')
  })

  it('a peer that sends messages is not pinged', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { idleTimeout: 2_000 })
    await a.noticed('listening')
    const busy = await asB(peers['a']!)
    const speaking = setInterval(() => busy.send(heartbeat(1)), 20)
    await eventually(() => a.received.length > 60, 'more than a quarter of the timeout')
    clearInterval(speaking)
    expect(busy.frames.map(({ type }) => type)).not.toContain('ping')
  })

  it('the dead connection of a restarted peer is replaced before the idle timeout [F1] [F3]', async () => {
    const peers = await addresses('a', 'b')
    const port = await freePort()
    const wire = closing(new Wire(port, Number(peers['a']!.split(':')[1])))
    const patient = { idleTimeout: 60_000, backoff: [10, 20] as const }
    const a = run('a', { a: peers['a']!, b: await nowhere() }, patient)
    const first = run('b', { b: peers['b']!, a: `127.0.0.1:${port}` }, patient)
    await meet(a, first)
    wire.freeze()
    first.stop()
    const second = run('b', peers, patient)
    await meet(a, second)
    await a.noticed('peer-disconnected', /does not answer, and a new connection replaces it/)
    expect(codesOf(second)).not.toContain('peer-refused')
  })
})

describe('two servers with the same id', () => {
  it('the first of two servers with one id stays connected, and both ends report the second [F36] [F37]', async () => {
    const peers = await addresses('a', 'b')
    const quick = { backoff: [20, 40] as const }
    const a = run('a', peers, quick)
    const first = run('b', peers, quick)
    await meet(a, first)
    const second = run('b', { ...peers, b: await nowhere() }, quick)
    second.send('a', heartbeat(2))
    const { message } = await a.noticed('peer-refused', /another b is connected already/)
    expect(message).toMatch(/127\.0\.0\.1/)
    await second.noticed('peer-refused', /refused.*another b is connected already/)
    await reach(first, a)
    await reach(a, first)
    expect(a.received).toEqual([])
    expect(codesOf(a)).not.toContain('peer-disconnected')

    first.stop()
    await meet(a, second)
  })

  it('a second server with the same id gets nothing before the first is known to be dead', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', { ...peers, b: await nowhere() }, { idleTimeout: 60_000 })
    await a.noticed('listening')
    const [silent, hasty] = [await connectRaw(peers['a']!), await connectRaw(peers['a']!)]
    closing(silent).answers = false
    silent.sendHello({ incarnation: 'first' })
    await silent.opened()
    closing(hasty).sendHello({ incarnation: 'second' })
    hasty.send(heartbeat(1))
    await hasty.closed()
    await a.noticed('bad-frame', /unexpected frame of type message/)
    expect([a.received, silent.isClosed]).toEqual([[], false])
  })

  it('of two servers that claim a free id at the same moment only one is connected', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', { ...peers, b: await nowhere() }, { idleTimeout: 60_000 })
    await a.noticed('listening')
    const both = await Promise.all([connectRaw(peers['a']!), connectRaw(peers['a']!)])
    both.forEach((client, i) => closing(client).sendHello({ incarnation: `number ${i}` }))
    await eventually(() => both.some(({ isClosed }) => isClosed), 'one to be refused')
    const [winner] = both.filter(({ isClosed }) => !isClosed)
    await winner!.opened()
    winner!.send(heartbeat(1))
    await eventually(() => a.received.length > 0, 'the other to be heard')
  })
})

describe('two connections of one peer', () => {
  const opening = async (at: string, incarnation: string): Promise<RawClient> => {
    const stranger = closing(await connectRaw(at))
    stranger.sendHello({ incarnation })
    await stranger.opened()
    return stranger
  }

  it('the older of two connections is closed, and what still arrives on it is ignored [F1]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { idleTimeout: 60_000 })
    await a.noticed('listening')
    const older = await opening(peers['a']!, 'same')
    const newer = await opening(peers['a']!, 'same')
    older.send(heartbeat(1))
    newer.send(heartbeat(2))
    await older.closed()
    await eventually(() => a.received.length > 0, 'the newer')
    expect(roundsFrom(a, 'b')).toEqual([2])
    expect(await newer.opened()).toBe((await older.opened()) + 1)
    expect(codesOf(a)).not.toContain('peer-disconnected')
  })

  it('the connection with the higher number stays if the other end opens', async () => {
    const peers = await addresses('a', 'b')
    // Here b is the server, and the raw client is a, who opens the connection.
    const b = run('b', { ...peers, a: await nowhere() }, { idleTimeout: 60_000 })
    await b.noticed('listening')
    const come = async (): Promise<RawClient> => {
      const stranger = closing(await connectRaw(peers['b']!))
      stranger.sendHello({ from: 'a', to: 'b' })
      await stranger.received('welcome')
      return stranger
    }
    const [first, second] = [await come(), await come()]
    second.open(2)
    second.send(heartbeat(2))
    await eventually(() => b.received.length === 1, 'the second')
    first.open(1)
    first.send(heartbeat(1))
    await first.closed()
    second.send(heartbeat(3))
    await eventually(() => b.received.length === 2, 'the second again')
    expect(roundsFrom(b, 'a')).toEqual([2, 3])
  })
})

it('a server does not close a connection that the other end may be opening', async () => {
  const peers = await addresses('a', 'b')
  // Here the raw client is a, who opens the connection, and is also dialled.
  const dialled: RawClient[] = []
  const listener = createServer((socket) => dialled.push(closing(new RawClient(socket))))
  closing({ close: () => listener.close() })
  listener.listen(Number(peers['a']!.split(':')[1]), '127.0.0.1')
  const b = run('b', peers, { idleTimeout: 60_000, helloTimeout: 10_000 })
  await eventually(() => dialled.length === 1, 'b to dial')
  await dialled[0]!.received('hello')
  const first = closing(await connectRaw(peers['b']!))
  first.sendHello({ from: 'a', to: 'b' })
  await first.received('welcome')
  first.open(1)
  first.send(heartbeat(1))
  await eventually(() => b.received.length === 1, 'the first')
  dialled[0]!.welcome({ from: 'a', to: 'b' })
  dialled[0]!.open(2)
  dialled[0]!.send(heartbeat(2))
  await first.closed()
  await eventually(() => b.received.length === 2, 'the second')
})

it('all delays and timeouts run on the configured scheduler', async () => {
  const { scheduler, pass } = clock()
  let dials = 0
  const door = createServer((socket) => {
    dials++
    socket.destroy()
  })
  closing({ close: () => door.close() })
  const at = await nowhere()
  door.listen(Number(at.split(':')[1]), '127.0.0.1')
  const transport = tcp({
    id: 'a',
    cluster: 'spec',
    listen: '127.0.0.1:0',
    peers: { b: at },
    backoff: [1_000, 1_000],
    random: () => 1,
    scheduler,
  })
  const a = start('a', transport)
  await a.noticed('listening')
  const failed = (): number => codesOf(a).filter((code) => code === 'peer-disconnected').length
  expect(dials).toBe(0)
  pass(0)
  await eventually(() => failed() === 1, 'the first dial to fail')
  pass(999)
  await new Promise((resolve) => setImmediate(resolve))
  expect(dials).toBe(1)
  pass(1)
  await eventually(() => failed() === 2, 'the second dial to fail')
  a.stop()
})
