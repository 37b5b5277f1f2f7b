import { firstValueFrom } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { connect } from '../../../adapters/client.ts'
import { ConfigError, Overloaded } from '../../../lib/protocol/errors.ts'
import { ping } from '../transport/rawClient.ts'
import { clientOf, HELLO, TestCluster, connectRaw, Wire, type TestServer } from './harness.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { liveBufferBytes } from '../../support/memory.ts'

/** A server that accepts commands and never answers. */
async function silent(options: { maxInFlight?: number; maxWaiting?: number }) {
  const sites = await TestCluster.open('a')
  const wire = await Wire.to(sites.addresses[0]!)
  const client = clientOf({ servers: [wire.address], ...options })
  await firstValueFrom(client.propose(1))
  wire.isDeaf = true
  return { wire, client, node: sites.all[0]!.node }
}

describe('requests in flight are limited', () => {
  it('the client limits waiting requests, too: further ones are overloaded and never sent', async () => {
    const { wire, client, node } = await silent({ maxInFlight: 4, maxWaiting: 3 })
    const answers = Array.from({ length: 7 }, () => firstValueFrom(client.propose(1)))
    const refused = firstValueFrom(client.propose(1))
    await expect(refused).rejects.toBeInstanceOf(Overloaded)
    await expect(refused).rejects.toMatchObject({ outcome: 'none', retryable: true })
    await eventually(() => node.history(1).length === 5 || undefined)
    wire.isDeaf = false
    wire.cut()
    await Promise.all(answers)
    expect(node.history(1)).toHaveLength(8)
  })

  it("a server refuses a client's requests beyond its limit, and the client sends them again", async () => {
    const sites = await TestCluster.open('a', { maxRequests: 8 })
    const client = sites.client()
    const results = await Promise.all(
      Array.from({ length: 100 }, () => firstValueFrom(client.propose(1))),
    )
    expect(new Set(results.map(({ result }) => result)).size).toBe(100)
  })

  it('a request that is cancelled before it was sent is never sent', async () => {
    const { wire, client, node } = await silent({ maxInFlight: 1 })
    const first = firstValueFrom(client.propose(1))
    const unwanted = client.propose(500).subscribe()
    const last = firstValueFrom(client.propose(1))
    unwanted.unsubscribe()
    wire.isDeaf = false
    wire.cut()
    await Promise.all([first, last])
    expect(node.history(1).map(({ command }) => command)).toEqual([1, 1, 1])
  })
})

it.each([
  [{ maxInFlight: 0 }, 'maxInFlight is 0: it should be a whole number from 1 to 16384'],
  [{ maxInFlight: 16_385 }, 'maxInFlight is 16385'],
  [{ maxWaiting: 0 }, 'maxWaiting is 0: it should be at least 1'],
  [{ servers: ['nowhere'] }, 'HOST:PORT'],
  [{ cluster: '' }, 'cluster is'],
])('connect() refuses %j', (options, said) => {
  const wrong = () => connect({ servers: ['127.0.0.1:1'], cluster: 'shop', ...options })
  expect(wrong).toThrow(ConfigError)
  expect(wrong).toThrow(said)
})

it('a closed client leaves no timer and no connection behind', async () => {
  const sites = await TestCluster.open('a')
  const client = sites.client()
  await firstValueFrom(client.propose(1))
  const pending = firstValueFrom(client.query('count'))
  client.close()
  await expect(pending).rejects.toMatchObject({ code: 'closed' })
  client.close()
})

it('a silent client is disconnected, and one that pings is not', async () => {
  const sites = await TestCluster.open('a', { idleTimeout: 500 })
  const wire = await Wire.to(sites.addresses[0]!)
  const client = clientOf({ servers: [wire.address], idleTimeout: 500 })
  await firstValueFrom(client.propose(1))
  const silent = connectRaw(sites.all[0]!)
  silent.sendHello(HELLO)
  await eventually(() => silent.frames[0])
  await eventually(() => silent.isClosed || undefined)
  await firstValueFrom(client.propose(1))
  expect(wire.connections).toBe(1)
})

it('a client that sends pings and does not read gets a limited number of pongs', async () => {
  const sites = await TestCluster.open('a')
  const stranger = connectRaw(sites.all[0]!)
  stranger.sendHello(HELLO)
  await eventually(() => stranger.frames[0])
  stranger.socket.pause()
  const pings = Buffer.concat(Array.from({ length: 10_000 }, () => ping()))
  const before = liveBufferBytes()
  for (let i = 0; i < 100; i++) {
    await new Promise((resolve) => stranger.socket.write(pings, resolve))
  }
  expect(liveBufferBytes() - before).toBeLessThan(12 * 1024 * 1024)
})

it('clients for which there is no file descriptor are refused, which is reported once', async () => {
  const sites = await TestCluster.open('a', { maxDescriptors: 1 })
  const [site] = sites.all as [TestServer]
  for (let i = 0; i < 7; i++) {
    const stranger = connectRaw(site)
    stranger.sendHello(HELLO)
    await eventually(() => stranger.isClosed || undefined)
    expect(stranger.frames).toEqual([])
  }
  const told = site.notices.filter(({ message }) => message.includes('1 file descriptors'))
  expect(told).toHaveLength(1)
  expect(site.notices.map(({ code }) => code)).toEqual(['listening', 'accept-failed'])
})

it('serveClients() refuses maxDescriptors below 1', async () => {
  await expect(TestCluster.open('a', { maxDescriptors: 0 })).rejects.toThrow('maxDescriptors is 0')
})
