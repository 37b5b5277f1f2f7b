// A peer, a client or a server is refused if its bytes prove a release before 0.9, and only then.
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { filter, firstValueFrom } from 'rxjs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { tcp } from '../../adapters/transport/tcp.ts'
import { recordWire } from '../../tools/freeze/wire.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { RELEASES, releasesFrom, type Release } from '../../tools/rig/released.ts'
import { clientOf, TestCluster } from '../adapters/client/harness.ts'
import { connectRaw, ping } from '../adapters/transport/rawClient.ts'
import { freeAddresses, start } from '../adapters/transport/testPeer.ts'
import { frozen } from '../support/frozen.ts'

const REMEDY = 'upgrade it to 0.9 first'

/** The first chunk is the hello or the welcome, which the other end answers before more comes. */
async function recorded(release: Release, sender: 'peer' | 'client' | 'server') {
  const { value } = await frozen(release, 'wire', recordWire)
  const [first, ...rest] = value[sender].map((it) => Buffer.from(it, 'hex'))
  return { first: first!, rest }
}

/** Resolves with what the end at the address says: the text of its refusal, `closed`, or `accepted`. */
async function answerTo(release: Release, sender: 'peer' | 'client', address: string) {
  const [{ first, rest }, raw] = [await recorded(release, sender), await connectRaw(address)]
  onTestFinished(() => raw.leave())
  raw.write(first)
  const answer = await eventually(() => raw.frames[0])
  if (answer.type === 'refuse') return new TextDecoder().decode(answer.head)
  raw.write(...rest, ping(7))
  const hasPong = () => raw.frames.some((it) => it.type === 'pong' && it.head[0] === 7)
  await eventually(() => raw.isClosed || hasPong())
  return hasPong() ? 'accepted' : 'closed'
}

describe.each(RELEASES)('release %s', (release) => {
  const isFrom = (first: Release) => releasesFrom(first).includes(release)
  const verdict = (isAccepted: boolean) => (isAccepted ? 'accepted' : 'refused')
  // Release 0.2 has the hello of later ones, and sends no note.
  const isPeerAccepted = isFrom('0.8') || release === '0.2'

  it(`is ${verdict(isPeerAccepted)} as a peer`, async () => {
    const { b: listen = '' } = await freeAddresses(['b'])
    const b = start('b', tcp({ id: 'b', cluster: 'shop', listen, peers: {} }))
    onTestFinished(() => b.stop())
    await b.noticed('listening')
    const answer = await answerTo(release, 'peer', listen)
    if (isPeerAccepted) return expect(answer).toBe('accepted')
    await b.noticed('peer-refused', new RegExp(REMEDY))
    // The same process hears the reason when it dials again, and an upgraded one gets in.
    expect(await answerTo(release, 'peer', listen)).toContain(REMEDY)
    expect(await answerTo('0.9', 'peer', listen)).toBe('accepted')
  })

  it(`is ${verdict(isFrom('0.7'))} as a client`, async () => {
    const logged: string[] = []
    const sites = await TestCluster.open('a', {}, { log: ({ message }) => logged.push(message) })
    const answer = await answerTo(release, 'client', (await sites.leader()).address)
    if (isFrom('0.7')) return expect(answer).toBe('accepted')
    expect(answer).toMatch(new RegExp(`^the client runs .*${REMEDY}$`))
    expect(logged.join()).toContain(REMEDY)
  })

  it(`is ${verdict(isFrom('0.8'))} as a server`, async () => {
    const { first, rest } = await recorded(release, 'server')
    const server = createServer((socket) => {
      onTestFinished(() => void socket.destroy())
      socket.on('error', () => undefined)
      socket.once('data', () => socket.write(Buffer.concat([first, ...rest])))
    }).listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    const client = clientOf({ servers: [`127.0.0.1:${(server.address() as AddressInfo).port}`] })
    if (!isFrom('0.8')) return expect(client.apply(1)).rejects.toThrow(REMEDY)
    await firstValueFrom(client.connection$.pipe(filter(({ state }) => state === 'connected')))
  })
})
