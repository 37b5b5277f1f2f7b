import type { IncomingHttpHeaders } from 'node:http'
import { hostNameOf, isOwnPage, isPrivateName } from 'rxraft/internal'

/** Which web pages may send requests. */
export interface PageRules {
  /** Allowed origins, besides pages from this server. */
  readonly origins: readonly string[]
  /** Whether another member has served the page. Its dashboard turns here when it fails. */
  readonly isMemberPage?: (origin: string) => boolean
  /**
   * Whether a host name belongs to this server. Not called for names that only a private network
   * can have.
   */
  readonly isOwnName: (name: string) => boolean
}

export interface PageRequest {
  readonly headers: IncomingHttpHeaders
  /** Whether the request comes from this machine. */
  readonly isNear: boolean
}

/**
 * Says why a request is refused because a page of another web site may have sent it. A browser
 * sends requests for any page that its user opens, with access to everything that the user's
 * machine can reach.
 */
export function pageFault({ headers, isNear }: PageRequest, rules: PageRules): string | undefined {
  const { origin, host = '' } = headers
  const site = headers['sec-fetch-site']
  if (origin !== undefined && rules.origins.includes(origin)) return undefined
  if (origin !== undefined && rules.isMemberPage?.(origin)) return undefined
  // Pages cannot set this header. It is right even if a proxy has changed `Host`.
  if (site === 'same-origin') return undefined
  if (site === 'cross-site') return 'it comes from a page of another web site'
  if (origin !== undefined && !isOwnPage(origin, headers)) {
    return `it comes from a page of ${JSON.stringify(origin.slice(0, 80))}`
  }
  if (host === '' || isKnown(hostNameOf(host), rules.isOwnName) || site === 'none') return undefined
  const isForwarded = headers['x-forwarded-for'] !== undefined || headers.forwarded !== undefined
  // Refuse unknown host names. An attacker can let a name of theirs lead here (DNS rebinding), and
  // then their page counts as one of this server.
  return isOfProgram(headers) && (isForwarded || !isNear)
    ? undefined
    : `it asks for ${JSON.stringify(host.slice(0, 80))}, which is not a name of this server`
}

/** Whether only this machine, its network or its operator can have set up the name. */
const isKnown = (name: string, isOwnName: PageRules['isOwnName']): boolean =>
  isPrivateName(name) || isOwnName(name)

/** Browsers always send `accept-language`, and pages cannot prevent it. */
const isOfProgram = (headers: IncomingHttpHeaders): boolean =>
  headers['accept-language'] === undefined || isOfNode(headers)

/**
 * `fetch` in Node.js sends `accept-language`, too. Unlike browsers it sends the fetch mode without
 * the site, and pages can set neither.
 */
const isOfNode = (headers: IncomingHttpHeaders): boolean =>
  headers['sec-fetch-mode'] !== undefined && headers['sec-fetch-site'] === undefined

/**
 * Whether an administrative request has a JSON body. Browsers let pages send other types to any
 * server without a preflight request. `curl -d` and `fetch` in Node.js choose one of the other
 * types by default.
 */
export function isJson(headers: IncomingHttpHeaders): boolean {
  const [type] = (headers['content-type'] ?? '').toLowerCase().split(/\s*;/)
  if (type === 'application/json' || isOfNode(headers)) return true
  return isOfProgram(headers) && ['', 'application/x-www-form-urlencoded'].includes(type!.trim())
}
