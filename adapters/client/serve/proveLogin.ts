import { createHmac } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { refusal } from '../../net/handshake.ts'
import { encodeLoginProof } from '../protocol/loginProof.ts'
import { asUserId } from '../protocol/userId.ts'

/** `undefined` admits a client, and so does its user. A string is the reason to refuse it. */
export type Admission = string | undefined | { readonly user: string | number | bigint }

/** Returns the user whom `checkRequest` has named, if any. Throws `ConnectionFailure` unless it admits the client. */
export function admittedUser(answer: unknown): string | undefined {
  if (answer === undefined) return undefined
  if (typeof answer === 'string') throw refusal(answer)
  const user = asUserId((Object(answer) as { readonly user?: unknown }).user)
  if (user !== undefined) return user
  throw refusal('checkRequest refuses it: only `undefined` or a `user` with an id admits a client')
}

/** The key is the client's random name, so all servers give it the same digests, which match those of no other client. */
export function proveLogin(
  { headers }: IncomingMessage,
  user: string | undefined,
  client: string,
): string {
  const digest = (parts: readonly string[]): string =>
    parts.length === 0
      ? ''
      : createHmac('sha256', client).update(JSON.stringify(parts)).digest('base64url')
  // A browser may list the same cookies in another order.
  const cookies = [...(headers.cookie?.split(/;\s*/).sort() ?? []), headers.authorization ?? '']
  return encodeLoginProof({
    cookies: digest(cookies.filter(Boolean)),
    user: digest(user === undefined ? [] : [user]),
  })
}
