import { CommandFailed, isRaftError, messageOf, Timeout } from '../lib/protocol/errors.ts'
import type { Millis } from '../lib/protocol/types.ts'

/** The error of a value whose result did not come while its stream was ending with `cause`. */
export function timeoutBefore(cause: unknown, ms: Millis): Timeout {
  const reason = `the stream waited for earlier results, to end with "${messageOf(cause)}"`
  return Object.assign(new Timeout(ms, 'none', reason), { cause })
}

/** Gives an error the outcome of its whole stream, in which `unconfirmed` values after the last result may take effect. */
export function withUnconfirmed(cause: unknown, unconfirmed: number): unknown {
  if (unconfirmed === 0) return cause
  const error = isRaftError(cause) ? cause : new CommandFailed(0, cause)
  const values = unconfirmed === 1 ? 'The value' : `Any of the ${unconfirmed} values`
  const message = `${error.message}. ${values} after the last result of the stream may have taken effect, or may yet`
  // A copy, because a node gives one error to many callers.
  const copy = new Error(message, 'cause' in error ? { cause: error.cause } : undefined)
  Object.setPrototypeOf(copy, Object.getPrototypeOf(error) as object)
  const stack = error.stack?.replace(error.message, () => message)
  return Object.assign(copy, error, { message, stack, outcome: 'unknown', unconfirmed })
}
