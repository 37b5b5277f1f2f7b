import { catchError, defer, map, of, throwError, timeout, type Observable } from 'rxjs'
import {
  ConfigError,
  messageOf,
  type Outcome,
  type RaftError,
} from '../../../lib/protocol/errors.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { refusal } from '../../net/handshake.ts'
import type { ConnectionLimits } from '../../net/limits.ts'
import { ServerError } from '../protocol/errors.ts'

export type TokenSource =
  string | (() => string | null | undefined | PromiseLike<string | null | undefined>)

const EXPECTED = "one word of ASCII, such as a JWT without 'Bearer '"

export const isToken = (token: unknown): boolean =>
  typeof token === 'string' && /^[!-~]+$/.test(token)

/** Throws `ConfigError` for a malformed token. The error does not show it, because errors end in logs. */
export function checkToken(token: TokenSource): TokenSource {
  if (typeof token === 'function' || isToken(token)) return token
  throw new ConfigError('token', 'not a token', `${EXPECTED}, or a function that returns one`)
}

/**
 * Emits the token for one connection, or `undefined` if there is none. A function that fails counts as being
 * offline, because it usually asks a server too. Errors with `ConnectionFailure`.
 */
export function askToken(
  source: TokenSource | undefined,
  { connectTimeout, scheduler }: Pick<ConnectionLimits, 'connectTimeout' | 'scheduler'>,
): Observable<string | undefined> {
  if (typeof source !== 'function') return of(source)
  const fail = (what: string, cause?: unknown) =>
    throwError(
      () => new ConnectionFailure('peer-unreachable', `the function \`token\` ${what}`, { cause }),
    )
  return defer(() => Promise.resolve(source())).pipe(
    catchError((cause: unknown) => fail(`threw an error: ${messageOf(cause)}`, cause)),
    timeout({
      first: connectTimeout,
      scheduler,
      with: () => fail(`has not answered within ${connectTimeout} ms`),
    }),
    map((token) => {
      if (!token) return undefined
      if (isToken(token)) return token
      throw refusal(`the function \`token\` returned no token: expected ${EXPECTED}`)
    }),
  )
}

/** Takes the place of a refusal, so that its request is sent again. */
export const tokenReplaced = (): RaftError =>
  new ServerError(
    'token-replaced',
    'the request waits for a connection with a new token',
    'none',
    true,
  )

export const loginChanged = (outcome: Outcome, doubt: string): RaftError =>
  new ServerError(
    'login-changed',
    `the command is not sent with another login than the one at which it was made: ${doubt}`,
    outcome,
    false,
  )

export const isTokenReplaced = (error: RaftError | undefined): boolean =>
  error instanceof ServerError && error.kind === 'token-replaced'
