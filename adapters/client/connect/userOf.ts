import { ConfigError } from '../../../lib/protocol/errors.ts'

/** Returns what tells the user of a token from all others, or nothing if it cannot tell. */
export type UserOf = (token: string) => string | number | null | undefined

const EXPECTED = "a synchronous function that returns the id of a token's user"

/** Returns a function that never throws, and gives only what can prove a user. Throws `ConfigError`. */
export function resolveUserOf(userOf: UserOf = subjectOf): (token: string) => string | undefined {
  if (typeof userOf !== 'function') throw new ConfigError('userOf', userOf, EXPECTED)
  if (userOf.constructor.name === 'AsyncFunction')
    throw new ConfigError('userOf', 'an async function', EXPECTED)
  return (token) => {
    try {
      const id: unknown = userOf(token)
      // An object or a promise is a mistake, which must not count as the same user.
      return typeof id === 'object' && id !== null ? token : asId(id)
    } catch {
      return undefined
    }
  }
}

/** A subject is unique only for its issuer (RFC 7519, §4.1.2). The servers check the signature. */
function subjectOf(token: string): string | undefined {
  const parts = token.split('.')
  if (parts.length !== 3) return undefined
  const claims = atob(parts[1]!.replace(/-/g, '+').replace(/_/g, '/'))
  const { iss, sub } = JSON.parse(claims) as Record<string, unknown>
  const id = asId(sub)
  return id && JSON.stringify([iss, id])
}

/** Larger numbers are rounded, so two users could share one. */
const asId = (id: unknown): string | undefined =>
  typeof id === 'string' || typeof id === 'bigint' || Number.isSafeInteger(id)
    ? String(id) || undefined
    : undefined
