import type { IncomingMessage } from 'node:http'
import type { TLSSocket } from 'node:tls'
import { tokenOf } from 'rxraft/client/websocket'
import { trustedProxies } from 'rxraft/internal'
import { refuse } from '../../extensions/admin/http/replies.ts'
import {
  rightOfCertificate,
  rightOfToken,
  type AccessList,
} from '../../extensions/admin/access/accessList.ts'
import { SECOND_PASS } from '../../extensions/admin/access/credentials.ts'
import { FailedAttempts } from './failedAttempts.ts'
import { holderOf } from './certificateNames.ts'
import { ADMIN, type Identify } from '../../extensions/admin/access/guard.ts'
import type { Right } from '../../extensions/admin/access/rights.ts'
import type { ServerPasses } from './serverPass.ts'

/** How clients and servers are recognised. */
export interface IdentifyOptions {
  readonly cluster: string
  /**
   * Tokens and certificates with rights. Default: every certificate that the port's authority has
   * signed has all rights.
   */
  readonly list?: () => AccessList
  /** Passes of the other servers, if all share a secret. */
  readonly passes?: ServerPasses | undefined
  readonly trustProxy?: readonly string[] | undefined
  /** Called with a log line about a host that guesses tokens. */
  readonly report: (message: string) => void
}

/**
 * Creates a function that recognises tokens and client certificates. After many wrong tokens, a
 * host must wait. A valid token still works from there: several clients may share the address.
 */
export function createIdentify(options: IdentifyOptions): Identify {
  const { cluster, list, passes, report } = options
  const { visitorOf } = trustedProxies(options.trustProxy)
  const attempts = new FailedAttempts()
  const byToken = (token: string, { headers }: IncomingMessage): Right | undefined =>
    passes?.isValid(token) || passes?.isValid(String(headers[SECOND_PASS]))
      ? ADMIN
      : list && rightOfToken(list(), token)
  const byCertificate = (request: IncomingMessage): Right | undefined => {
    const holder = holderOf(request.socket as TLSSocket, cluster)
    if (holder === undefined) return undefined
    if (holder.isServer || list === undefined) return ADMIN
    return rightOfCertificate(list(), holder.name)
  }
  return (request) => {
    const token = tokenOf(request)
    const right = token === undefined ? byCertificate(request) : byToken(token, request)
    if (right !== undefined) return { ...right, hasToken: token !== undefined }
    if (token === undefined) throw unknown(NOTHING_SHOWN)
    const host = visitorOf(request) ?? request.socket.remoteAddress ?? ''
    const wait = Math.ceil(attempts.waitOf(host) / 1000)
    if (wait > 0) throw tooMany(wait)
    attempts.add(host)
    if (attempts.waitOf(host) > 0) report(`${host} has sent too many wrong tokens`)
    throw unknown(token.startsWith('server_') ? WRONG_SERVER : WRONG_TOKEN)
  }
}

const NOTHING_SHOWN =
  'this server requires a token: send "Authorization: Bearer TOKEN", or use --token-file or RXRAFT_TOKEN of rxraft'

const WRONG_TOKEN = 'unknown or revoked token: the --access-file of this server does not contain it'

const WRONG_SERVER =
  "the requesting server has another --secret-file, or its clock differs from this one's by more than 5 minutes"

const unknown = (message: string) =>
  refuse(401, 'unauthorized', message, { headers: { 'www-authenticate': 'Bearer' } })

const tooMany = (seconds: number) =>
  refuse(429, 'too-many-attempts', `too many wrong tokens: try again in ${seconds} s`, {
    headers: { 'retry-after': String(seconds) },
  })
