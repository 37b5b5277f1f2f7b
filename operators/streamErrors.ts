import { CommandFailed, isRaftError, messageOf, Timeout } from '../lib/protocol/errors.ts'
import { codeOf } from '../lib/protocol/errors/raftError.ts'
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
  return Object.assign(copyOf(error, message), { outcome: 'unknown', unconfirmed })
}

export const withAdvice = (error: Error, advice: string): Error =>
  copyOf(error, `${error.message}. ${advice}`)

/** Whether the node or client takes no more calls. */
export const isStop = (error: unknown): boolean =>
  codeOf(error) === 'stopped' || codeOf(error) === 'closed'

/** Keeps the error with which a stream was about to end, if a stop replaces it. The cause of a failed node counts for more. */
export function replacing(error: unknown, cause: unknown): unknown {
  if (cause === undefined || !isStop(error) || isStop(cause)) return error
  const stop = error as Error
  if (stop.cause !== undefined) return stop
  return copyOf(
    stop,
    `${stop.message}, and the stream was about to end with "${messageOf(cause)}"`,
    { cause },
  )
}

/** A node gives one error to many callers, so a stream changes only a copy. */
function copyOf(error: Error, message: string, options: ErrorOptions = error): Error {
  const copy = new Error(message, options)
  Object.setPrototypeOf(copy, Object.getPrototypeOf(error) as object)
  const stack = error.stack?.replace(error.message, () => message)
  return Object.assign(copy, error, { message, stack })
}
