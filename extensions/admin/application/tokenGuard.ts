import { ConfigError } from 'rxraft'
import { rightOfToken, type Entry } from '../access/accessList.ts'
import type { AccessGuard } from '../access/guard.ts'
import { missingRight, needOf, type Role } from '../access/rights.ts'
import { hashToken } from '../access/tokens.ts'
import { refuse } from '../http/replies.ts'
import type { AdminOptions } from './options.ts'

export const HEALTH_CHECKS = ['/healthz', '/readyz']

/**
 * Admits tokens alone. Browsers never add one by themselves, so pages of other web sites need no
 * check, and a proxy may change any host name.
 */
export function tokenGuard({ token, readToken }: AdminOptions): AccessGuard {
  const entries = [
    ...entriesOf('token', token, 'admin'),
    ...entriesOf('readToken', readToken, 'read'),
  ]
  return ({ method = 'GET', headers }, target) => {
    if (entries.length === 0 && !HEALTH_CHECKS.includes(target.path))
      throw refuse(
        403,
        'forbidden',
        'only the health checks are open: give admin() the option `token`',
      )
    const need = needOf(method, target)
    if (need === undefined) return undefined
    const shown = /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1]
    const right = rightOfToken({ entries, faults: [] }, shown ?? '')
    if (right === undefined) {
      const message =
        shown === undefined ? NO_TOKEN : 'unknown token: admin() of this server has another one'
      throw refuse(401, 'unauthorized', message, { headers: { 'www-authenticate': 'Bearer' } })
    }
    const lack = missingRight(right, need)
    if (lack !== undefined) throw refuse(403, 'forbidden', lack)
    return right
  }
}

const NO_TOKEN =
  'this server requires a token: send "Authorization: Bearer TOKEN", or use --token-file or RXRAFT_TOKEN of rxraft'

/** An empty variable counts as no token. A token from a file may have a line break. */
const entriesOf = (option: string, tokens: AdminOptions['token'], role: Role): Entry[] =>
  [tokens].flat().flatMap((given) => {
    const token = String(given ?? '').trim()
    if (token === '') return []
    if (/^[!-~]{16,}$/.test(token)) return [{ role, hash: hashToken(token) }]
    const expected = '16 or more ASCII characters without spaces, as from `openssl rand -hex 32`'
    throw new ConfigError(option, `${token.length} characters`, expected)
  })
