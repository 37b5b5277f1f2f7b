import { messageOf, RaftError } from '../../lib/protocol/errors.ts'

/** Codes of notices, for the operators of a cluster. */
export type FailureCode =
  | 'accept-failed'
  | 'bad-frame'
  | 'bad-message'
  | 'peer-disconnected'
  | 'peer-refused'
  | 'peer-unreachable'
  | 'queue-overflow'

/** Why a connection failed. Users see it only as a notice. */
export class ConnectionFailure extends Error {
  constructor(
    readonly code: FailureCode,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options)
    this.name = 'Failure'
  }
}

/** The server cannot listen on the address. */
export class ListenError extends RaftError {
  readonly code = 'listen'

  constructor(
    readonly address: string,
    cause: Error,
  ) {
    super(`cannot listen on ${address}: ${messageOf(cause)}`, { cause })
  }
}

/** A server's id for logs: quoted, unless it is harmless. */
export const showId = (id: string): string => (/^[\w.-]{1,64}$/.test(id) ? id : quote(id))

/** Escapes and shortens untrusted text for logs. */
export function quote(words: string): string {
  return JSON.stringify(words.length > 80 ? `${words.slice(0, 80)}…` : words)
}
