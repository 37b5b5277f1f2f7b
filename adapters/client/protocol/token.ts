import type { IncomingMessage } from 'node:http'

/**
 * Browsers cannot set headers of a WebSocket, but they can name subprotocols: one that begins with this is a
 * token.
 */
export const TOKEN = 'rxraft.token.'

/** The same for a token with characters that a subprotocol cannot have. */
const ESCAPED_TOKEN = 'rxraft.escaped-token.'

/** The subprotocol that carries a token of printable ASCII. */
export function tokenProtocol(token: string): string {
  const escaped = token.replace(/[^\w.~+-]/g, (it) => `%${it.charCodeAt(0).toString(16)}`)
  return (escaped === token ? TOKEN : ESCAPED_TOKEN) + escaped
}

/**
 * The token of a client: from the header `Authorization: Bearer`, or from the option `token` of `connect`.
 */
export function tokenOf({ headers }: Pick<IncomingMessage, 'headers'>): string | undefined {
  const offered = (headers['sec-websocket-protocol'] ?? '').split(/\s*,\s*/)
  const after = (prefix: string) =>
    offered.find((it) => it.startsWith(prefix))?.slice(prefix.length)
  return (
    after(TOKEN) ??
    after(ESCAPED_TOKEN)?.replace(/%[2-7][\da-f]/g, decodeURIComponent) ??
    /^Bearer +(\S+) *$/i.exec(headers.authorization ?? '')?.[1]
  )
}
