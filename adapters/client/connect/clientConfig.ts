import { ConfigError } from '../../../lib/protocol/errors.ts'
import { resolveLimits, type ConnectionLimits } from '../../net/limits.ts'
import type { TcpOptions } from '../../transport/tcp/settings.ts'
import { checkCluster } from '../protocol/checkCluster.ts'
import { toHex } from '../protocol/hmacAuth.ts'

/** Who a client is, how it proves that, and its limits. */
export interface ClientConfig
  extends ConnectionLimits, Pick<TcpOptions, 'tls' | 'insecureTrustNetwork'> {
  readonly secret?: string | Uint8Array
  /** A random name, one for each client. */
  readonly id: string
  /** Shows every server that a session belongs to this client. */
  readonly sessionSecret: Uint8Array
  readonly cluster: string
  /** The token that it shows when it opens a WebSocket. */
  readonly token?: string
}

export type ClientConfigOptions = Pick<
  ClientConfig,
  'cluster' | 'secret' | 'tls' | 'insecureTrustNetwork'
> &
  Partial<ConnectionLimits> & { readonly token?: string | undefined }

/** Fills in the defaults. Throws `ConfigError`. */
export function resolveClientConfig(options: ClientConfigOptions): ClientConfig {
  const { cluster, secret, tls, insecureTrustNetwork, token } = options
  checkCluster(cluster)
  return {
    ...resolveLimits(options),
    id: `client-${randomId()}`,
    sessionSecret: crypto.getRandomValues(new Uint8Array(32)),
    cluster,
    ...(token !== undefined && { token: checkToken(token) }),
    ...(secret !== undefined && { secret }),
    ...(tls !== undefined && { tls }),
    ...(insecureTrustNetwork !== undefined && { insecureTrustNetwork }),
  }
}

/** Throws `ConfigError` for a malformed token. The error does not show it, because errors end in logs. */
function checkToken(token: string): string {
  if (typeof token === 'string' && /^[\w.~+-]+$/.test(token)) return token
  throw new ConfigError('token', 'not a token', "one word, as 'rxraft token create' prints it")
}

/** 128 random bits as text, which nobody else has. */
export const randomId = (): string => toHex(crypto.getRandomValues(new Uint8Array(16)))
