import { connect, createServer, type Server, type TLSSocket } from 'node:tls'
import { ConnectionFailure } from '../failure.ts'
import { urisOf } from './alternativeNames.ts'
import { ANONYMOUS, ANY_SERVER, parseIdentityUri } from './identity.ts'
import { toPem, type Certificates, type CurrentCertificates } from './credentials.ts'
import { checkProtocol, TLS_OPTIONS, withRemedy, type Security } from './security.ts'

/** Who must be at the other end. */
export interface PeerExpectation {
  /** The cluster in the URI of their certificates. */
  readonly cluster: string
  /** How an error text names them. */
  readonly who: string
  /** Whether a dialled server may be any of them. Default: it must be the one that was dialled. */
  readonly isAny?: boolean
}

/** TLS 1.3 in which both ends show a certificate. The URI in it names the cluster and the server. */
export function certificates(
  current: () => CurrentCertificates,
  expected: PeerExpectation,
): Security {
  return {
    current,
    createServer: () => {
      const own = current().tls
      const server = createServer({
        ...contextOf(own),
        noDelay: true,
        requestCert: true,
        // Node.js would only hang up; `authenticatedId` tells the other end why.
        rejectUnauthorized: false,
      })
      return renewContext(server, () => current().tls, own)
    },
    authFailureHint: 'a certificate or its authority differs',
    acceptEvent: 'secureConnection',
    dials: (target, to) => [
      () =>
        connect({
          ...contextOf(current().tls),
          ...target,
          checkServerIdentity: (_host, certificate) => {
            const id = certifiedId(certificate, expected.cluster)
            if (expected.isAny || to === ANONYMOUS)
              return id === undefined ? wrongIdentity(id, expected.who) : undefined
            return id === to || id === ANY_SERVER ? undefined : wrongIdentity(id, to)
          },
        }),
    ],
    connectEvent: 'secureConnect',
    authenticatedId: (socket) => certifiedPeer(socket as TLSSocket, expected),
  }
}

function certifiedPeer(socket: TLSSocket, { cluster, who }: PeerExpectation): string {
  checkProtocol(socket)
  if (!socket.authorized) {
    const reason = withRemedy(String(socket.authorizationError))
    throw new ConnectionFailure('peer-refused', `its certificate is refused: ${reason}`)
  }
  const id = certifiedId(socket.getPeerCertificate(), cluster)
  if (id === undefined) throw wrongIdentity(id, who)
  return id
}

const contextOf = ({ ca, cert, key }: Certificates) => ({
  ...TLS_OPTIONS,
  ca: toPem(ca),
  cert: toPem(cert),
  key: toPem(key),
})

/** Uses renewed certificates from the next connection on. */
function renewContext(server: Server, read: () => Certificates, first: Certificates): Server {
  let last = first
  return server.prependListener('connection', () => {
    const next = read()
    if (next !== last) server.setSecureContext(contextOf(next))
    last = next
  })
}

const wrongIdentity = (id: string | undefined, expected: string): ConnectionFailure =>
  new ConnectionFailure(
    'peer-refused',
    `its certificate belongs to ${id ?? 'nobody in this cluster'}, not to ${expected}`,
  )

/**
 * The id in a certificate's `raft:` URI, or `undefined` unless it has exactly one, of this cluster.
 * Pass what `getPeerCertificate()` returns. On Node.js, the text of its `subjectaltname` does too. Default of `cluster`: any.
 */
export function certifiedId(
  certificate: { readonly raw?: Uint8Array } | string = '',
  cluster?: string,
): string | undefined {
  const all =
    typeof certificate === 'string'
      ? urisIn(certificate)
      : urisOf(certificate.raw ?? new Uint8Array())
  const uris = all.filter((uri) => uri.startsWith('raft:'))
  return uris.length === 1 ? parseIdentityUri(uris[0]!, cluster) : undefined
}

/** One alternative name. Node.js writes a value with special characters, such as an apostrophe, as JSON. */
const NAME = /([^:,"]+):("(?:[^"\\]|\\.)*"|[^,"]*)(?:, |$)/gy

function urisIn(names: string): string[] {
  const found = [...names.matchAll(NAME)]
  // Text that does not match could hide another name.
  if (found.reduce((sum, [whole]) => sum + whole.length, 0) !== names.length) return []
  return found.flatMap(([, type, value = '']) => {
    if (type !== 'URI') return []
    return [value.startsWith('"') ? (JSON.parse(value) as string) : value]
  })
}
