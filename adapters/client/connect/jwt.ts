/** The payload of a JWT. The servers check its signature. */
export interface Claims {
  readonly sub?: string
  readonly [name: string]: unknown
}

/** What every renewal changes. */
const TIMES_AND_ID = ['exp', 'nbf', 'iat', 'auth_time', 'jti']

/** The same for all users. */
const COMMON = ['iss', 'aud']

const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g

/** Returns `undefined` for a token that is no JWT. */
export function claimsOf(token: string): Claims | undefined {
  const parts = token.split('.')
  if (parts.length !== 3) return undefined
  try {
    const binary = atob(parts[1]!.replace(/-/g, '+').replace(/_/g, '/'))
    const bytes = Uint8Array.from(binary, (it) => it.charCodeAt(0))
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes)
    // Long ids would be rounded, so that two users could share one.
    const exact = text.replace(STRING_OR_NUMBER, (it) => (/^-?\d{16,}$/.test(it) ? `"${it}"` : it))
    const claims: unknown = JSON.parse(exact)
    return typeof claims === 'object' && claims !== null ? (claims as Claims) : undefined
  } catch {
    return undefined
  }
}

/** Without any other claim, the id of the token is all that tells its user. */
export const describesUser = (claims: Claims): boolean =>
  Object.keys(claims).some((name) => !TIMES_AND_ID.includes(name) && !COMMON.includes(name))

/** Returns a claim that a mere renewal would not have changed. */
export const otherClaim = (a: Claims, b: Claims): string | undefined =>
  Object.keys({ ...a, ...b }).find(
    (name) => !TIMES_AND_ID.includes(name) && JSON.stringify(a[name]) !== JSON.stringify(b[name]),
  )
