import { hkdfSync } from 'node:crypto'
import type { Socket } from 'node:net'
import { connect, createServer, type PeerCertificate, type TLSSocket } from 'node:tls'
import type { Address } from '../address.ts'
import { ConnectionFailure } from '../failure.ts'
import { ANONYMOUS, parseIdentityUri, identityUri } from './identity.ts'
import { checkProtocol, TLS_OPTIONS, type Security } from './security.ts'

/**
 * The only suite that OpenSSL allows for TLS 1.3 with a shared key. The keys still come from an X25519
 * exchange.
 */
const SUITE = 'TLS_AES_128_GCM_SHA256'

export interface SharedSecretOptions {
  readonly secret: Uint8Array
  readonly cluster: string
  readonly id: string
}

/**
 * TLS 1.3 with keys derived from the cluster's secret. Each pair of servers has a key for each direction, so
 * that nobody can pass a connection on to another server.
 */
export function sharedSecret(options: SharedSecretOptions): Security {
  const { cluster, id } = options
  const own = identityUri(cluster, id)
  const claimed = new WeakMap<Socket, string>()
  const findKey = (socket: TLSSocket, uri: string): Buffer | null => {
    if (uri === identityUri(cluster, ANONYMOUS)) {
      claimed.set(socket, ANONYMOUS)
      return keyFor(options, uri, uri)
    }
    const client = parseIdentityUri(uri, cluster)
    if (client === undefined || client === id) return null
    claimed.set(socket, client)
    return keyFor(options, uri, own)
  }
  return {
    createServer: () =>
      createServer({
        ...TLS_OPTIONS,
        noDelay: true,
        ciphers: SUITE,
        pskCallback: findKey,
      }),
    authFailureHint: "the secret or the cluster's name differs, or the address has a new server",
    acceptEvent: 'secureConnection',
    connect: (address, to) => {
      const socket = dial(options, address, to)
      claimed.set(socket, to)
      return socket
    },
    connectEvent: 'secureConnect',
    authenticatedId: (socket) => {
      checkProtocol(socket as TLSSocket)
      return claimed.get(socket)
    },
  }
}

function dial(options: SharedSecretOptions, { host, port }: Address, to: string): TLSSocket {
  const own = identityUri(options.cluster, to === ANONYMOUS ? to : options.id)
  const psk = keyFor(options, own, identityUri(options.cluster, to))
  return connect({
    ...TLS_OPTIONS,
    host,
    port,
    ciphers: SUITE,
    // Trust no authority: a server with a certificate does not know the key.
    ca: [],
    checkServerIdentity: refuseCertificate,
    pskCallback: () => ({ psk, identity: own }),
  })
}

function keyFor({ secret }: SharedSecretOptions, client: string, server: string): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, 'rxraft/1 psk', `${client} ${server}`, 32))
}

function refuseCertificate(_host: string, certificate: PeerCertificate): Error | undefined {
  return Object.keys(certificate).length === 0
    ? undefined
    : new ConnectionFailure('peer-refused', 'it shows a certificate instead of the shared secret')
}
