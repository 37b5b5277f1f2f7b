import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { expect, it } from 'vitest'
import { holderOf } from '../../../kv/access/certificateNames.ts'
import { authority } from '../../adapters/transport/certificates.ts'

/** Deno writes the names of a certificate without quotes. */
function shownOnDeno(uri: string): TLSSocket {
  const { raw } = new X509Certificate(authority().issue([uri]).cert)
  const certificate = { raw, subjectaltname: `URI:${uri}` }
  return { encrypted: true, authorized: true, getPeerCertificate: () => certificate } as TLSSocket
}

it('a name that only contains the id of a server does not pass for it over HTTPS', () => {
  expect(holderOf(shownOnDeno('raft://shop/a'), 'shop')).toEqual({ name: 'a', isServer: true })
  expect(holderOf(shownOnDeno('urn:x, URI:raft://shop/a'), 'shop')).toBeUndefined()
})
