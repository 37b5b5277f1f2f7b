import type { Duplex } from 'node:stream'
import type { SecureContextOptions } from 'node:tls'
import { checkServerIdentity, type PeerCertificate } from 'node:tls'
import { certifiedId } from 'rxraft/transport/tcp'

/** How a program authenticates itself at the servers, and the servers to itself. */
export interface Credentials {
  /** Token of `rxraft token create`. */
  readonly token?: string | undefined
  /** While servers rotate their secret: a server's pass by the secret that `token` does not prove. */
  readonly secondPass?: string | undefined
  /**
   * Authority that signs the certificates of servers at `https://` addresses, as PEM. Default: the
   * authorities that Node.js trusts.
   */
  readonly ca?: string | undefined
  /** Client certificate and its key, as PEM. */
  readonly cert?: string | undefined
  readonly key?: string | undefined
  /** Opens a connection that is authenticated already, in place of one to the address. */
  readonly tunnel?: () => Duplex
}

/** Credentials, or a function that returns the current ones. */
export type CredentialSource = Credentials | (() => Credentials)

/** A header of its own, because `Authorization` takes only one pass. */
export const SECOND_PASS = 'rxraft-second-pass'

/** Headers with the token and the second pass, as far as there are any. */
export const authorization = ({ token, secondPass }: Credentials): Record<string, string> => ({
  ...(token !== undefined && { authorization: `Bearer ${token}` }),
  ...(secondPass !== undefined && { [SECOND_PASS]: secondPass }),
})

/** TLS options for a connection to a server. */
export const tlsOptionsFor = ({
  ca,
  cert,
  key,
}: Credentials): SecureContextOptions & Identified => ({
  ...(ca !== undefined && { ca, checkServerIdentity: checkIdentity }),
  ...(cert !== undefined && key !== undefined && { cert, key }),
})

interface Identified {
  readonly checkServerIdentity?: typeof checkServerIdentity
}

/**
 * Accepts a server certificate without a host name if it contains the id of a server. Certificates
 * of clients do not count.
 */
function checkIdentity(host: string, certificate: PeerCertificate): Error | undefined {
  const { subjectaltname: names = '' } = certificate
  const isServer = certifiedId(certificate) !== undefined && !names.includes('%2Fclients/')
  return isServer ? undefined : checkServerIdentity(host, certificate)
}
