import type { IncomingMessage } from 'node:http'
import { tokenOf } from 'rxraft/client/websocket'

const part = (value: object | string): string =>
  Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)).toString('base64url')

/** A JWT that no server of these tests verifies. */
export const jwt = (claims: object | string): string =>
  `${part({ alg: 'HS256' })}.${part(claims)}.c2ln`

/** The user of a JWT, or of an opaque token such as `ann-1`. */
export function userIn(token: string | undefined): string | undefined {
  const claims = token?.split('.')[1]
  if (claims === undefined) return token?.split('-')[0]
  return (JSON.parse(Buffer.from(claims, 'base64url').toString()) as { sub: string }).sub
}

let issued = 0

/** Each call returns another token. */
export const TOKENS = {
  JWT: (user: string): string => jwt({ iss: 'shop', sub: user, jti: ++issued }),
  opaque: (user: string): string => `${user}-${++issued}`,
}

/** The token of a request, or else its cookie `id`. */
export const credentialOf = (request: IncomingMessage): string | undefined =>
  tokenOf(request) ?? /id=([^;]+)/.exec(request.headers.cookie ?? '')?.[1]
