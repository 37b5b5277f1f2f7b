import { captureContext, type InContext } from '../../../lib/support/asyncContext.ts'
import { MAX_MISSED_PINGS } from '../../net/keepAlive.ts'
import { resolveLimits, type ConnectionLimits } from '../../net/limits.ts'
import type { TcpOptions } from '../../transport/tcp/settings.ts'
import { checkCluster } from '../protocol/checkCluster.ts'
import { toHex } from '../protocol/hmacAuth.ts'
import { Logins } from './logins.ts'
import { checkToken, type TokenSource } from './tokenSource.ts'
import { resolveUserOf, type UserOf } from './userOf.ts'

/** Who a client is, how it proves that, and its limits. */
export interface ClientConfig
  extends ConnectionLimits, Pick<TcpOptions, 'tls' | 'insecureTrustNetwork'> {
  readonly secret?: string | Uint8Array
  /** A random name, one for each client. */
  readonly id: string
  /** Shows every server that a session belongs to this client. */
  readonly sessionSecret: Uint8Array
  readonly cluster: string
  /** Milliseconds between two pings, unless the client is idle. */
  readonly pingInterval: number
  /** Whether the client pings seldom while nothing waits. */
  readonly mayRest: boolean
  /** The token that it shows when it opens a WebSocket. */
  readonly token?: TokenSource
  readonly logins: Logins
  /** Calls a function in the `AsyncLocalStorage` of `connect()`, because connections serve all callers. */
  readonly inContext: InContext
}

export type ClientConfigOptions = Pick<
  ClientConfig,
  'cluster' | 'secret' | 'tls' | 'insecureTrustNetwork'
> &
  Partial<ConnectionLimits> & { readonly servers?: readonly string[] } & {
    readonly token?: TokenSource | undefined
    readonly userOf?: UserOf | undefined
  }

type Timing = Pick<ConnectionLimits, 'connectTimeout' | 'helloTimeout' | 'idleTimeout' | 'backoff'>

const OVER_TCP: Timing = {
  connectTimeout: 5_000,
  helloTimeout: 5_000,
  idleTimeout: 2_000,
  backoff: [50, 2_000],
}

/** After failures, Chromium delays a WebSocket by up to 5 s. TCP, TLS and HTTP then take up to four round trips. */
const OVER_WEB_SOCKETS: Timing = {
  connectTimeout: 15_000,
  helloTimeout: 10_000,
  idleTimeout: 5_000,
  backoff: [100, 4_000],
}

function resolveTiming(options: ClientConfigOptions) {
  const isWeb = String(options.servers).includes('/')
  const defaults = isWeb ? OVER_WEB_SOCKETS : OVER_TCP
  return {
    ...resolveLimits({
      ...options,
      connectTimeout: options.connectTimeout ?? defaults.connectTimeout,
      helloTimeout: options.helloTimeout ?? defaults.helloTimeout,
      idleTimeout: options.idleTimeout ?? defaults.idleTimeout,
      backoff: options.backoff ?? defaults.backoff,
    }),
    pingInterval: (options.idleTimeout ?? OVER_TCP.idleTimeout) / MAX_MISSED_PINGS,
    mayRest: isWeb && options.idleTimeout === undefined,
  }
}

/** Fills in the defaults. Throws `ConfigError`. */
export function resolveClientConfig(options: ClientConfigOptions): ClientConfig {
  const { cluster, secret, tls, insecureTrustNetwork, token } = options
  checkCluster(cluster)
  const timing = resolveTiming(options)
  return {
    ...timing,
    id: `client-${randomId()}`,
    sessionSecret: crypto.getRandomValues(new Uint8Array(32)),
    cluster,
    logins: new Logins(token, resolveUserOf(options.userOf), timing),
    inContext: captureContext(),
    ...(token !== undefined && { token: checkToken(token) }),
    ...(secret !== undefined && { secret }),
    ...(tls !== undefined && { tls }),
    ...(insecureTrustNetwork !== undefined && { insecureTrustNetwork }),
  }
}

/** 128 random bits as text, which nobody else has. */
export const randomId = (): string => toHex(crypto.getRandomValues(new Uint8Array(16)))
