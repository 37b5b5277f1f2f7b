import type { AddressInfo } from 'node:net'
import { connect, type TLSSocket } from 'node:tls'
import { afterEach, expect, it } from 'vitest'
import type { TlsFiles } from '../../../extensions/admin/http/httpServer.ts'
import { httpServer } from '../../../extensions/admin/http/httpServer.ts'
import { authority } from '../../adapters/transport/certificates.ts'

const { ca, issue } = authority()
const shownBy = (name: string, own: string | undefined = ca): TlsFiles => {
  const { cert, key } = issue([`raft://rxraft/${name}`]) as Record<'cert' | 'key', string>
  return { ca: own, cert, key }
}

let close = (): void => undefined
afterEach(() => close())

/** Connects, and resolves with the certificates that both sides see. */
async function opened(read: () => TlsFiles) {
  const server = httpServer(read, () => false)
  close = () => void server.close()
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const { cert, key } = shownBy('client')
  return async () => {
    const there = new Promise<TLSSocket>((resolve) => server.once('secureConnection', resolve))
    const here = connect({
      port,
      host: '127.0.0.1',
      ca,
      cert,
      key,
      checkServerIdentity: () => undefined,
    })
    const socket = await there
    const seen = [here, socket].map((socket) => socket.getPeerCertificate()?.subjectaltname)
    here.destroy()
    return seen
  }
}

it('renewed certificates are used from the next connection on', async () => {
  let shown = shownBy('a')
  const visit = await opened(() => shown)
  expect(await visit()).toEqual(['URI:raft://rxraft/a', 'URI:raft://rxraft/client'])
  shown = shownBy('b')
  expect(await visit()).toEqual(['URI:raft://rxraft/b', 'URI:raft://rxraft/client'])
})

it('without an authority, no client is identified by a certificate', async () => {
  const shown = { ...shownBy('a'), ca: undefined }
  const visit = await opened(() => shown)
  expect(await visit()).toEqual(['URI:raft://rxraft/a', undefined])
})
