import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { refuse } from '../http/replies.ts'
import type { Target } from '../http/requests.ts'
import { isJson, pageFault, type PageRules } from './pages.ts'
import { missingRight, needOf, type Need, type Right } from './rights.ts'

/**
 * Throws `Refusal` if the client lacks the right for the request, or if a page of another web site
 * may have sent it. Returns the rights of the client, or `undefined` if everybody may send the
 * request.
 */
export type AccessGuard = (request: IncomingMessage, target: Target) => Right | undefined

/** Finds the rights of the client that sent a request. Throws `Refusal` if it is unknown. */
export type Identify = (request: IncomingMessage) => Visitor

export interface Visitor extends Right {
  /** Whether the client sent a token. Pages of other web sites have none. */
  readonly hasToken?: boolean
}

export const ADMIN: Right = { role: 'admin' }

const NO_PAGES: PageRules = { origins: [], isOwnName: () => false }

/**
 * Creates the guard of the HTTP port. By default all clients may do everything, but pages of other
 * web sites may do nothing.
 */
export function createGuard(identify: Identify = () => ADMIN, rules = NO_PAGES): AccessGuard {
  return (request, target) => {
    const need = needOf(request.method ?? 'GET', target)
    if (need === undefined) return undefined
    const visitor = identify(request)
    checkPage(request, need, visitor.hasToken ? { ...rules, isOwnName: () => true } : rules)
    checkRight(visitor, need)
    granted.set(request, visitor)
    return visitor
  }
}

const granted = new WeakMap<IncomingMessage, Right>()

/** The rights with which a guard last admitted the request. */
export const grantedTo = (request: IncomingMessage): Right | undefined => granted.get(request)

function checkPage(
  { method, headers, socket }: IncomingMessage,
  need: Need,
  rules: PageRules,
): void {
  const fault = pageFault({ headers, isNear: isLocal(socket) }, rules)
  if (fault !== undefined) {
    throw refuse(403, 'foreign-page', `not allowed: ${fault}. ${ALLOW_PAGES}`)
  }
  if (need.role !== 'admin' || isJson(headers)) return
  const type = headers['content-type'] ?? 'nothing'
  const message =
    method === 'GET'
      ? NO_PAGE
      : `the body is sent as ${JSON.stringify(type)}: expected application/json`
  throw refuse(415, 'not-json', message)
}

const NO_PAGE =
  'this path is no page, and needs "Content-Type: application/json": for the dashboard, open /ui'

const ALLOW_PAGES =
  '--http-host NAME allows a name of this server, and --clients-origin ORIGIN pages of another site'

function checkRight(right: Right, need: Need): void {
  const lack = missingRight(right, need)
  if (lack !== undefined) throw refuse(403, 'forbidden', lack)
}

/** Whether the client runs on this machine. */
const isLocal = ({ remoteAddress = '', localAddress }: Socket): boolean =>
  remoteAddress === localAddress || /^(::ffff:)?127\.|^::1$/.test(remoteAddress)
