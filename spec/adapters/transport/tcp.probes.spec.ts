import { once } from 'node:events'
import { connect } from 'node:net'
import { filter, firstValueFrom, NEVER, share } from 'rxjs'
import { prober, tcp, type TcpOptions } from 'rxraft/transport/tcp'
import { describe, expect, it } from 'vitest'
import { frame } from '../../../adapters/net/frame.ts'
import { freePort } from '../../../tools/rig/ports.ts'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { duringTest } from '../../support/duringTest.ts'
import { authority } from './certificates.ts'

const secret = 'a secret that only this spec uses'
const signer = authority()
const shared = signer.issue(['raft://c/*'])

/** Starts a server whose clock stands still. */
async function server(options: Partial<TcpOptions>) {
  const port = await freePort()
  const scheduler = new VirtualClock()
  const same = {
    cluster: 'c',
    listen: `127.0.0.1:${port}`,
    peers: {},
    scheduler,
    helloTimeout: 60_000,
  }
  const heard: string[] = []
  const answerProbe = (text: string): string => `${heard.push(text)} ✓`
  const inbound$ = NEVER.pipe(tcp({ ...same, id: 'a', answerProbe, ...options }), share())
  duringTest(inbound$)
  await firstValueFrom(inbound$.pipe(filter((it) => 'code' in it && it.code === 'listening')))
  const probe = (own: Partial<TcpOptions> = {}, text = 'ü') =>
    firstValueFrom(prober({ ...same, id: 'b', ...own })(same.listen, text))
  return { probe, heard, scheduler, port }
}

describe('a probe', () => {
  it.each([
    ['a secret', { secret }, { secret }],
    ["the server's own id", { secret }, { secret, id: 'a' }],
    ['a shared certificate', { tls: shared }, { tls: shared }],
    [
      'a certificate each',
      { tls: signer.issue(['raft://c/a']) },
      { tls: signer.issue(['raft://c/b']) },
    ],
  ])('is answered with %s', async (_, theirs, own) => {
    const { probe, heard } = await server(theirs)
    expect(await probe(own)).toEqual({ text: '1 ✓', localHost: '127.0.0.1' })
    expect(heard).toEqual(['ü'])
  })

  it.each([
    ['no secret', { secret }, {}],
    ['another secret', { secret }, { secret: `not ${secret}` }],
    ['the secret and another name', { secret }, { secret, cluster: 'd' }],
    ['another name', {}, { cluster: 'd' }],
    [
      'another authority',
      { tls: shared },
      { tls: { ...authority('other').issue(['raft://c/*']), ca: signer.ca } },
    ],
    [
      'a certificate of another cluster',
      { tls: shared },
      { cluster: 'd', tls: signer.issue(['raft://d/*']) },
    ],
  ])('is not heard with %s', async (_, theirs, own) => {
    const { probe, heard } = await server(theirs)
    await expect(probe(own)).rejects.toThrow()
    expect(heard).toEqual([])
  })

  it('has at most 16 KiB, at both ends', async () => {
    const { probe, heard, port } = await server({})
    const text = 'x'.repeat(16 * 1024 + 1)
    await expect(probe({}, text)).rejects.toThrow('at most 16384 bytes')
    const socket = connect(port, '127.0.0.1').resume()
    socket.write(frame('probe', Buffer.from(`\x01c${text}`)))
    await once(socket, 'close')
    expect(heard).toEqual([])
  })

  it('is refused after 200 in one second', async () => {
    const { probe, scheduler } = await server({})
    for (let i = 0; i < 200; i++) await probe()
    await expect(probe()).rejects.toThrow('more than 200 probes')
    scheduler.runUntil(1_000)
    await probe()
  })
})
