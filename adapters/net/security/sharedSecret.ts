import { hkdfSync } from 'node:crypto'
import type { Socket } from 'node:net'
import {
  connect,
  createSecureContext,
  createServer,
  type PeerCertificate,
  type SecureContext,
  type TLSSocket,
} from 'node:tls'
import { showAddress } from '../address.ts'
import { ConnectionFailure } from '../failure.ts'
import { ANONYMOUS, parseIdentityUri, identityUri } from './identity.ts'
import { checkProtocol, TLS_OPTIONS, type Security, type Target } from './security.ts'

/**
 * The only suite that OpenSSL allows for TLS 1.3 with a shared key. The keys still come from an X25519
 * exchange.
 */
const SUITE = 'TLS_AES_128_GCM_SHA256'

/** Addresses for which a server remembers the offer that worked. */
const MAX_REMEMBERED = 1_024

export interface SharedSecretOptions {
  /** One secret, or several during a rotation. Two ends connect if they have one in common. */
  readonly secrets: readonly Uint8Array[]
  readonly cluster: string
  readonly id: string
}

/** A pre-shared key of TLS and its name. Node.js offers one in each handshake. */
interface Offer {
  readonly psk: Buffer
  readonly identity: string
}

/**
 * TLS 1.3 with keys derived from the cluster's secret. Each pair of servers has a key for each direction, so
 * that nobody can pass a connection on to another server.
 */
export function sharedSecret({ secrets, cluster, id }: SharedSecretOptions): Security {
  const anonymous = identityUri(cluster, ANONYMOUS)
  const own = identityUri(cluster, id)
  const claimed = new WeakMap<Socket, string>()
  const worked = new Map<string, number>()
  // All dials share it. It trusts no authority: a server with a certificate does not know the key.
  const context = createSecureContext({ ...TLS_OPTIONS, ciphers: SUITE, ca: [] })
  const findKey = (socket: TLSSocket, identity: string): Buffer | null => {
    const uri = identity.split('#')[0]!
    const client = uri === anonymous ? ANONYMOUS : parseIdentityUri(uri, cluster)
    if (client === undefined || client === id) return null
    claimed.set(socket, client)
    const server = client === ANONYMOUS ? anonymous : own
    const named = secrets.find((secret) => withKeyId(secret, uri, server) === identity)
    return keyFor(named ?? secrets[0]!, uri, server)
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
    dials: (address, to) => {
      const where = showAddress(address)
      const offers = offersOf(secrets, to === ANONYMOUS ? anonymous : own, identityUri(cluster, to))
      const dials = offers.map((offer, i) => () => {
        const socket = dial(address, offer, context)
        claimed.set(socket, to)
        return socket.once('secureConnect', () => {
          if (worked.size >= MAX_REMEMBERED) worked.clear()
          worked.set(where, i)
        })
      })
      // Each offer that fails is a warning in the log of the other end.
      return [...dials.splice(worked.get(where) ?? 0, 1), ...dials]
    },
    connectEvent: 'secureConnect',
    authenticatedId: (socket) => {
      checkProtocol(socket as TLSSocket)
      return claimed.get(socket)
    },
  }
}

/**
 * An identity without a key id stands for the first secret of the dialled server. Earlier versions know no other
 * form, so a single secret tries it first.
 */
function offersOf(secrets: readonly Uint8Array[], client: string, server: string): Offer[] {
  const plain = secrets.map((secret) => ({ psk: keyFor(secret, client, server), identity: client }))
  const named = plain.map(({ psk }, i) => ({
    psk,
    identity: withKeyId(secrets[i]!, client, server),
  }))
  return secrets.length === 1 ? [...plain, ...named] : [...named, ...plain]
}

const dial = (target: Target, offer: Offer, secureContext: SecureContext): TLSSocket =>
  connect({
    ...TLS_OPTIONS,
    ...target,
    secureContext,
    checkServerIdentity: refuseCertificate,
    pskCallback: () => offer,
  })

const keyFor = (secret: Uint8Array, client: string, server: string): Buffer =>
  Buffer.from(hkdfSync('sha256', secret, 'rxraft/1 psk', `${client} ${server}`, 32))

/** The key id only selects a key. It has 4 characters, because OpenSSL limits an identity to 256. */
function withKeyId(secret: Uint8Array, client: string, server: string): string {
  const keyId = hkdfSync('sha256', secret, 'rxraft/1 key id', `${client} ${server}`, 3)
  return `${client}#${Buffer.from(keyId).toString('base64url')}`
}

function refuseCertificate(_host: string, certificate: PeerCertificate): Error | undefined {
  return Object.keys(certificate).length === 0
    ? undefined
    : new ConnectionFailure('peer-refused', 'it shows a certificate instead of the shared secret')
}
