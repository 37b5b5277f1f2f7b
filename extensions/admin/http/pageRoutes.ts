import { extname } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { originsOf } from '../access/memberPages.ts'
import { currentStatus } from '../currentStatus.ts'
import { sendLarge } from './outflow.ts'
import type { PageFiles } from './pageFiles.ts'
import { refuse, type HttpReply } from './replies.ts'
import type { AnyNode } from '../anyNode.ts'
import { routesOf, type Routes } from './routes.ts'
import type { RequestContext } from './requestContext.ts'

export interface PageServices {
  readonly node: AnyNode
  readonly page: PageFiles
}

export const pageRoutes = (services: PageServices): Routes =>
  routesOf(services, {
    '/': { GET: toPage },
    [PAGE_PATH]: { GET: page },
    [`${PAGE_PATH}/`]: { GET: pageFile },
  })

/** Path of the dashboard. Its files are below it. */
const PAGE_PATH = '/ui'

const TYPES = new Map([
  ['.js', 'text/javascript; charset=utf-8'],
  ['.css', 'text/css; charset=utf-8'],
  ['.woff2', 'font/woff2'],
])

/** Names of the files contain a hash of their content, except for the page itself. */
const FOREVER = 'public, max-age=31536000, immutable'

/** The location is relative, because a proxy may have removed a prefix. */
const toPage = (): HttpReply => ({ status: 302, headers: { location: `.${PAGE_PATH}` }, body: '' })

/** Responds with the dashboard. The page is public, and asks for a token itself. */
function page({ node, page }: PageServices, { request }: RequestContext): HttpReply {
  return reply(request, fileOf(page(), 'index.html'), {
    'content-type': 'text/html; charset=utf-8',
    'content-security-policy': policyFor(originsOf(currentStatus(node).members).filter(fitsPolicy)),
    'referrer-policy': 'no-referrer',
    'x-content-type-options': 'nosniff',
  })
}

/** Responds with a file of the dashboard. */
function pageFile({ page }: PageServices, { request, response, rest }: RequestContext) {
  if (rest === '') return { status: 308, headers: { location: `..${PAGE_PATH}` }, body: '' }
  return sendLarge(response, () =>
    reply(request, fileOf(page(), rest), {
      'content-type': TYPES.get(extname(rest)) ?? 'application/octet-stream',
      'cache-control': FOREVER,
      'x-content-type-options': 'nosniff',
    }),
  )
}

function reply(
  { headers }: RequestContext['request'],
  packed: Uint8Array,
  own: HttpReply['headers'],
): HttpReply {
  const isPacked = /\bgzip\b/.test(headers['accept-encoding']?.toString() ?? '')
  return {
    status: 200,
    headers: { ...own, vary: 'accept-encoding', ...(isPacked && { 'content-encoding': 'gzip' }) },
    body: isPacked ? packed : gunzipSync(packed),
  }
}

/** A name from a request never becomes a path. */
function fileOf(files: ReturnType<PageFiles>, name: string): Uint8Array {
  const file = files.get(name)
  if (file !== undefined) return file
  const message =
    files.size === 0
      ? 'the dashboard is not built: run "npm run prepare"'
      : `the dashboard has no file ${JSON.stringify(name)}: ${extname(name) ? 'reload the page' : `for the API, leave ${PAGE_PATH} out of the URL`}`
  throw refuse(404, 'unknown-path', message)
}

/** The page loads only its own files, and connects only to members of the cluster. */
const policyFor = (origins: readonly string[]): string =>
  [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "font-src 'self'",
    "img-src 'self' data:",
    `connect-src ${["'self'", ...origins].join(' ')}`,
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join('; ')

/** A policy cannot name other hosts, such as IPv6 addresses. */
const fitsPolicy = (origin: string): boolean => /^https?:\/\/[a-z\d.-]+(:\d+)?$/.test(origin)
