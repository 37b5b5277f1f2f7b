import { X509Certificate } from 'node:crypto'
import { connect, createServer } from 'node:net'
import { createSecureContext } from 'node:tls'
import { ConfigError, messageOf } from '../../../lib/protocol/errors.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import { isLoopback, type Address } from '../address.ts'
import { checkSecrets, type Secrets } from '../limits.ts'
import { certifiedId } from './certificates.ts'
import { toPem, type Certificates, type CertificateSource } from './credentials.ts'
import { ANY_SERVER, identityUri } from './identity.ts'
import type { Security } from './security.ts'
import { checkNestedNames } from '../../../lib/options/nestedNames.ts'

/** The options that protect connections. `TcpOptions` explains them. */
export interface Protection {
  readonly secret?: Secrets
  readonly tls?: CertificateSource
  readonly insecureTrustNetwork?: boolean
}

/** Neither authentication nor encryption: anybody who reaches the port can claim to be any server. */
const plaintext: Security = {
  createServer: () => createServer({ noDelay: true }),
  authFailureHint: 'the other end expects TLS',
  acceptEvent: 'connection',
  dials: (target) => [() => connect(target)],
  connectEvent: 'connect',
  authenticatedId: () => undefined,
}

/** Returns TLS by certificates, TLS by secret, or plaintext, as the options say. Throws `ConfigError`. */
export function selectSecurity(
  { secret, tls }: Protection,
  bySecret: (secrets: readonly Uint8Array[]) => Security,
  byCertificates: (tls: CertificateSource) => Security,
): Security {
  if (secret !== undefined && tls !== undefined) {
    throw new ConfigError('secret', 'given together with `tls`', 'one of the two')
  }
  if (tls !== undefined) return byCertificates(tls)
  return secret === undefined ? plaintext : bySecret(checkSecrets(secret))
}

export type CheckReach = (option: string, value: unknown, addresses: readonly Address[]) => void

/**
 * Returns a function that throws `ConfigError` for addresses on other machines, unless the options protect
 * the connections.
 */
export function requireEncryptionBeyondLoopback({
  secret,
  tls,
  insecureTrustNetwork = false,
}: Protection): CheckReach {
  if (typeof insecureTrustNetwork !== 'boolean') {
    throw new ConfigError('insecureTrustNetwork', insecureTrustNetwork, 'true or false')
  }
  const isProtected = secret !== undefined || tls !== undefined || insecureTrustNetwork
  return (option, value, addresses) => {
    if (isProtected || addresses.every(isLoopback)) return
    const expected =
      'on this machine, such as 127.0.0.1, unless `secret` or `tls` protects the connections ' +
      '(or `insecureTrustNetwork` says that the network keeps strangers out)'
    throw new ConfigError(option, value, expected)
  }
}

/** Throws `ConfigError` for certificates that cannot be used, or that belong to another server than `id`. */
export function checkCertificates(tls: Certificates, cluster: string, id: string): Certificates {
  const name = certifiedName(tls, cluster)
  if (name === id || name === ANY_SERVER) return tls
  const expected = `with the one raft: URI ${identityUri(cluster, id)} among its subject alternative names, or ${identityUri(cluster, ANY_SERVER)} if all servers share it`
  throw new ConfigError('tls.cert', 'the certificate of another server', expected)
}

/**
 * The id in the certificate, or `undefined` if it is of another cluster. Throws `ConfigError` for
 * certificates that cannot be used.
 */
export function certifiedName(tls: Certificates, cluster: string): string | undefined {
  for (const part of ['ca', 'cert', 'key'] as const) {
    const given: unknown = tls?.[part]
    if (typeof given === 'string' || isInstance(given, Uint8Array)) continue
    throw new ConfigError(`tls.${part}`, typeof given, 'PEM text, as a string or bytes')
  }
  checkNestedNames('tls', tls)
  try {
    createSecureContext({ ca: toPem(tls.ca), cert: toPem(tls.cert), key: toPem(tls.key) })
    return certifiedId(new X509Certificate(toPem(tls.cert)), cluster)
  } catch (cause) {
    const reason = messageOf(cause)
    throw new ConfigError('tls', `unusable (${reason})`, 'a certificate, its key and its authority')
  }
}
