import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { TLSSocket } from 'node:tls'
import { isOwnPage, listIn, type Proxies } from '../../../lib/support/proxies.ts'
import { isLoopback } from '../../net/address.ts'
import { quote } from '../../net/failure.ts'
import { refusal } from '../../net/handshake.ts'

/** From where WebSockets are accepted. */
export interface UpgradeRules {
  readonly origins: readonly string[]
  readonly proxies: Proxies
  /** Whether clients have to authenticate themselves. */
  readonly isGuarded: boolean
  /** Whether the network keeps out everybody who must not connect. */
  readonly isTrusted: boolean
}

/** Throws `ConnectionFailure` for a request that comes from the wrong page, or over an unprotected network. */
export function checkUpgrade(request: IncomingMessage, rules: UpgradeRules): void {
  const { headers, socket } = request
  if (!isOriginAllowed(headers, rules.origins)) {
    throw refusal(`pages of ${quote(headers.origin ?? '')} must not connect`)
  }
  if (rules.isTrusted || isLoopback({ host: socket.remoteAddress ?? '', port: 0 })) return
  const isEncrypted = rules.proxies.isNamed(request)
    ? !['http', 'ws'].includes(listIn(headers['x-forwarded-proto'])[0] ?? '')
    : (socket as TLSSocket).encrypted === true
  if (!isEncrypted) throw refusal('connections from other machines need wss://')
  if (!rules.isGuarded) throw refusal('connections from other machines need a secret')
}

/**
 * Whether a page of this origin may connect. Browsers let every page open WebSockets to any host, so this
 * server has to refuse foreign pages: they could use what only the visitor's browser reaches. Programs other
 * than browsers send no origin.
 */
export function isOriginAllowed(headers: IncomingHttpHeaders, origins: readonly string[]): boolean {
  const { origin } = headers
  return origin === undefined || origins.includes(origin) || isOwnPage(origin, headers)
}
