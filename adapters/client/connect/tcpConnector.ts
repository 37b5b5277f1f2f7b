import { catchError, concatMap, defer, map } from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import { parseAddress, showAddress } from '../../net/address.ts'
import type { KnownNames } from '../../net/knownNames.ts'
import { certificates } from '../../net/security/certificates.ts'
import type { Certificates } from '../../net/security/credentials.ts'
import { openSocket } from '../../transport/tcp/dialer.ts'
import { checkProvenId, sendAndReceive } from '../../net/handshake.ts'
import { identityUri } from '../../net/security/identity.ts'
import { trackCertificates } from '../../net/security/renewal.ts'
import { ANY_SERVER } from '../../net/security/identity.ts'
import { checkPreSharedKeys, USE_WEB_SOCKETS } from '../../net/security/preSharedKeys.ts'
import { sharedSecret } from '../../net/security/sharedSecret.ts'
import {
  certifiedName,
  requireEncryptionBeyondLoopback,
  selectSecurity,
} from '../../net/security/trust.ts'
import { clientClusterName, SERVER_ALIAS } from '../protocol/codes.ts'
import { readWelcome } from '../protocol/refusals.ts'
import type { ClientConfig } from './clientConfig.ts'
import { clientHello, runClientHandshake, unreachable, type ParseEndpoint } from './endpoint.ts'

/** Connects to addresses of the form `HOST:PORT`. Throws `ConfigError`. */
export function tcpConnector(config: ClientConfig, names: KnownNames): ParseEndpoint {
  const { cluster, tls, token } = config
  const id =
    tls === undefined
      ? config.id
      : certifiedClient(typeof tls === 'function' ? tls() : tls, cluster)
  const security = selectSecurity(
    config,
    (secrets) => sharedSecret({ secrets, id, cluster: clientClusterName(cluster) }),
    (own) =>
      certificates(
        trackCertificates(own, (latest) => (certifiedClient(latest, cluster), latest)),
        { cluster, who: 'a server of this cluster', isAny: true },
      ),
  )
  const checkReach = requireEncryptionBeyondLoopback(config)
  const dialOptions = { ...config, security, id, names }
  return (text) => {
    if (token !== undefined) {
      throw new ConfigError(
        'token',
        'given for a TCP address',
        'ws:// or wss:// as `servers`: TCP takes `secret` or `tls`',
      )
    }
    const address = parseAddress('servers', text, 1)
    if (config.secret !== undefined) checkPreSharedKeys(USE_WEB_SOCKETS)
    checkReach('servers', text, [address])
    names.expect(address.host)
    const connect = () =>
      openSocket({ id: SERVER_ALIAS }, address, dialOptions).pipe(
        catchError((error: unknown) => {
          throw isHangUp(error as Error)
            ? unreachable('it hung up during the TLS handshake')
            : error
        }),
        concatMap((socket) =>
          runClientHandshake(socket, config, (connection) =>
            defer(() => {
              const proven = security.authenticatedId(socket)
              return sendAndReceive(connection, 'hello', clientHello(cluster, id)).pipe(
                map((answer) => {
                  const hello = readWelcome(answer)
                  // A shared secret proves only that the server is one of the cluster; a certificate proves
                  // which one.
                  if (proven !== SERVER_ALIAS && proven !== ANY_SERVER) checkProvenId(hello, proven)
                  return { connection, id: hello.from }
                }),
              )
            }),
          ),
        ),
      )
    return { name: showAddress(address), kind: 'tcp', connect }
  }
}

/** A server that refuses a secret or a certificate sends an alert. One that stops or is full just hangs up. */
const isHangUp = ({ cause }: Error): boolean =>
  ['ECONNRESET', 'EPIPE'].includes((cause as NodeJS.ErrnoException | undefined)?.code ?? '')

/** The client's name in its certificate. Throws `ConfigError` if there is none. */
function certifiedClient(tls: Certificates, cluster: string): string {
  const name = certifiedName(tls, clientClusterName(cluster))
  if (name !== undefined) return name
  const uri = identityUri(clientClusterName(cluster), 'NAME')
  const expected = `with one raft: URI, ${uri}, among its subject alternative names`
  throw new ConfigError('tls.cert', 'not a certificate of a client', expected)
}
