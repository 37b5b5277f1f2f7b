import { ConfigError } from '../../../lib/protocol/errors.ts'
import { asUserId } from '../protocol/userId.ts'
import { claimsOf, describesUser, type Claims } from './jwt.ts'
import type { Login } from './login.ts'

/** Returns what tells the user of a token from all others, or nothing if it cannot tell. */
export type UserOf = (token: string, claims: Claims) => string | number | null | undefined

const EXPECTED = "a synchronous function that returns the id of a token's user"

/** Returns what a token says about its user. Never throws. */
export type ReadToken = (token: string) => Pick<Login, 'token' | 'user' | 'isNamed' | 'claims'>

/** Throws `ConfigError`. */
export function resolveUserOf(userOf?: UserOf): ReadToken {
  if (userOf !== undefined && typeof userOf !== 'function')
    throw new ConfigError('userOf', userOf, EXPECTED)
  if (userOf?.constructor.name === 'AsyncFunction')
    throw new ConfigError('userOf', 'an async function', EXPECTED)
  return (token) => {
    const claims = claimsOf(token) ?? {}
    const user = userOf === undefined ? subjectOf(claims) : ask(userOf, token, claims)
    const isNamed = userOf !== undefined && user !== undefined
    return { token, user, isNamed, claims: describesUser(claims) ? claims : undefined }
  }
}

function ask(userOf: UserOf, token: string, claims: Claims): string | undefined {
  try {
    const id: unknown = userOf(token, claims)
    // An object or a promise is a mistake, which must not count as the same user.
    return typeof id === 'object' && id !== null ? token : asUserId(id)
  } catch {
    return undefined
  }
}

/** A subject is unique only for its issuer (RFC 7519, §4.1.2). */
function subjectOf({ iss, sub }: Claims): string | undefined {
  const id = asUserId(sub)
  return id && JSON.stringify([iss, id])
}
