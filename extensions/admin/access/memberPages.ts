import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Members } from 'rxraft'
import { listedMembers } from '../memberList.ts'
import type { AnyNode } from '../anyNode.ts'

/** Milliseconds that the dashboard of a removed server goes on working: the operator may have removed it there. */
const KEEP_MS = 15 * 60_000

/** HTTP origins of the members. */
export const originsOf = (members: Members): string[] =>
  listedMembers(members).flatMap(({ http = '' }) =>
    /^https?:/.test(http) && URL.canParse(http) ? [new URL(http).origin] : [],
  )

/** Returns a function that says whether a member serves the pages of an origin. */
export function memberPages(node: Pick<AnyNode, 'members$'>): (origin: string) => boolean {
  const deadlines = new Map<string, number>()
  const next = (members: Members): void => {
    const end = performance.now() + KEEP_MS
    for (const [origin, deadline] of deadlines) deadlines.set(origin, Math.min(deadline, end))
    for (const origin of originsOf(members)) {
      deadlines.set(origin, Infinity).set(origin.replace('//127.0.0.1:', '//localhost:'), Infinity)
    }
  }
  node.members$.subscribe({ next, error: () => undefined })
  return (origin) => (deadlines.get(origin) ?? 0) > performance.now()
}

/** Lets the dashboard of another member read the response. Returns true if it has answered a preflight request. */
export function shareWithPage(
  { method, headers }: IncomingMessage,
  response: ServerResponse,
): boolean {
  response.setHeader('access-control-allow-origin', headers.origin!)
  response.setHeader('access-control-expose-headers', '*')
  response.setHeader('vary', 'origin')
  if (method !== 'OPTIONS') return false
  response.writeHead(204, {
    'access-control-allow-methods': 'GET, PUT, POST, DELETE',
    'access-control-allow-headers': 'authorization, *',
    'access-control-max-age': '600',
  })
  response.end()
  return true
}
