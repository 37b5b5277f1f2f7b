import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { TLSSocket } from 'node:tls'
import {
  hostNameOf,
  isOwnPage,
  isPrivateName,
  listIn,
  type Proxies,
} from '../../../lib/support/proxies.ts'
import { isLoopback } from '../../net/address.ts'
import { quote } from '../../net/failure.ts'
import { ClientRefusal } from './clientRefusal.ts'

/** From where WebSockets are accepted. */
export interface UpgradeRules {
  readonly origins: readonly string[]
  readonly proxies: Proxies
  /** Whether clients have to authenticate themselves. */
  readonly isGuarded: boolean
  /** Whether the network keeps out everybody who must not connect. */
  readonly isTrusted: boolean
}

/** Throws `ClientRefusal` for a request that comes from the wrong page, or over an unprotected network. */
export function checkUpgrade(request: IncomingMessage, rules: UpgradeRules): void {
  const { headers, socket } = request
  if (!isOriginAllowed(headers, rules.origins)) throw foreignPage(headers.origin!)
  if (!rules.isTrusted && !rules.isGuarded && mayBeRebound(headers, rules.origins))
    throw withRemedy(
      'origin',
      `pages of ${quote(headers.origin!)} must not connect without a login`,
      'if that site is yours, add it to `origins`',
    )
  if (rules.isTrusted || isLoopback({ host: socket.remoteAddress ?? '', port: 0 })) return
  if (rules.proxies.isNamed(request)) {
    const [scheme] = listIn(headers['x-forwarded-proto'])
    if (scheme === 'http' || scheme === 'ws')
      throw insecure(
        'wss://',
        'use TLS at the proxy, whose X-Forwarded-Proto says that there is none',
      )
  } else if ((socket as TLSSocket).encrypted !== true) {
    throw insecure(
      'wss://',
      'use TLS on the server, or name the proxy that has TLS in `trustProxy`',
    )
  }
  if (!rules.isGuarded)
    throw insecure('a secret or a login', 'give the server `checkRequest` or `secret`')
}

/** A stranger's name can lead to this machine, and its pages then pass as this server's. A page cannot forge a proxy's header. */
const mayBeRebound = (headers: IncomingHttpHeaders, origins: readonly string[]): boolean =>
  headers.origin !== undefined &&
  !origins.includes(headers.origin) &&
  !isPrivateName(hostNameOf(headers.host ?? '')) &&
  !['x-forwarded-for', 'x-forwarded-host', 'forwarded'].some((name) => name in headers)

const foreignPage = (origin: string): ClientRefusal =>
  withRemedy(
    'origin',
    `pages of ${quote(origin)} must not connect`,
    'if that site is yours, add it to `origins`, or have your proxy send the host and port of the page in X-Forwarded-Host',
  )

const insecure = (need: string, remedy: string): ClientRefusal =>
  withRemedy('insecure', `connections from other machines need ${need}`, remedy)

/** The client gets the remedy too, because a developer looks at the page first. */
function withRemedy(
  reason: ClientRefusal['reason'],
  problem: string,
  remedy: string,
): ClientRefusal {
  const advice = `${problem}: ${remedy}`
  return new ClientRefusal(reason, problem, { advice, shown: advice })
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
