import type { LookupFunction, OnReadOpts, Server, Socket } from 'node:net'
import { constants } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { messageOf } from '../../../lib/protocol/errors.ts'
import type { Address } from '../address.ts'
import { ConnectionFailure } from '../failure.ts'
import type { CurrentCertificates } from './credentials.ts'

/** Where to connect, and how to find the addresses of a host name. */
export interface Target extends Address {
  readonly lookup: LookupFunction
  readonly onread?: OnReadOpts | undefined
}

/** How two ends authenticate each other and encrypt their connection. */
export interface Security {
  /** The certificates that this end shows, if any. */
  readonly current?: () => CurrentCertificates
  /** Creates a server that does not listen yet. */
  readonly createServer: () => Server
  /** The likeliest reason for a failed handshake, for error texts. */
  readonly authFailureHint: string
  /** The server's event for a connection that is ready. */
  readonly acceptEvent: 'connection' | 'secureConnection'
  /** Functions that begin to connect to the server `id`. If the TLS handshake of one fails, the next may work. */
  readonly dials: (target: Target, id: string) => readonly (() => Socket)[]
  /** The socket's event for a connection that is ready. */
  readonly connectEvent: 'connect' | 'secureConnect'
  /**
   * The id that the other end has proved; `undefined` without authentication. Throws `ConnectionFailure` if
   * it does not belong to the cluster.
   */
  readonly authenticatedId: (socket: Socket) => string | undefined
}

/** The protocol's name in TLS. Another version of the protocol has another name. */
const ALPN = 'rxraft/1'

/** TLS 1.3 without session resumption: a resumed session would skip the check of a certificate. */
export const TLS_OPTIONS = {
  minVersion: 'TLSv1.3',
  maxVersion: 'TLSv1.3',
  ALPNProtocols: [ALPN],
  secureOptions: constants.SSL_OP_NO_TICKET,
  // The listener times the handshake with its scheduler, and Node.js cannot switch its own timer off.
  handshakeTimeout: 2 ** 31 - 1,
} as const

/** Throws `ConnectionFailure` unless both ends speak this protocol. */
export function checkProtocol({ alpnProtocol }: TLSSocket): void {
  if (alpnProtocol !== ALPN)
    throw new ConnectionFailure('peer-refused', `it does not speak ${ALPN}`)
}

/** OpenSSL's code for an error, with a remedy where there is one. */
export const withRemedy = (code: string): string => `${code}${REMEDIES.get(code) ?? ''}`

const REMEDIES = new Map([
  ['CERT_HAS_EXPIRED', ': renew it'],
  ['CERT_NOT_YET_VALID', ': compare the clocks'],
])

/** The failure for a TLS handshake that did not succeed. */
export function handshakeFailure(
  cause: NodeJS.ErrnoException,
  { authFailureHint }: Security,
): ConnectionFailure {
  if (cause instanceof ConnectionFailure) return cause
  const reason = withRemedy(cause.code ?? messageOf(cause))
  const words = `the TLS handshake failed, perhaps because ${authFailureHint} (${reason})`
  return new ConnectionFailure('peer-refused', words, { cause })
}
