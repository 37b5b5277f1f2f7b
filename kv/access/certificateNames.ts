import type { TLSSocket } from 'node:tls'
import { certifiedId } from 'rxraft/transport/tcp'

/** Owner of a client certificate. */
export interface Holder {
  readonly name: string
  /** Whether it is a server of the cluster. */
  readonly isServer: boolean
}

/**
 * Owner of the certificate that the client has shown. The port's authority must have signed it. It
 * belongs to a server, to a client of `rxraft/kv`, or to the common name in its subject.
 */
export function holderOf(socket: TLSSocket, cluster: string): Holder | undefined {
  if (socket.encrypted !== true || !socket.authorized) return undefined
  const certificate = socket.getPeerCertificate()
  const { subject, subjectaltname = '' } = certificate
  const server = certifiedId(certificate, cluster)
  if (server !== undefined) return { name: server, isServer: true }
  const name = certifiedId(certificate, `${cluster}/clients`)
  if (name !== undefined) return { name, isServer: false }
  const common: unknown = subjectaltname.includes('raft:') ? undefined : subject?.CN
  return typeof common === 'string' ? { name: common, isServer: false } : undefined
}
