import { RaftError, type Outcome } from '../../../lib/protocol/errors.ts'
import type { Index } from '../../../lib/protocol/types.ts'

/**
 * Every server that was reached refuses this client: the secret, the certificate or the cluster's name is
 * wrong.
 */
export class AuthenticationFailed extends RaftError {
  readonly code = 'refused'

  constructor(
    reason: string,
    override readonly outcome: Outcome = 'none',
    options?: ErrorOptions,
  ) {
    super(`the servers refuse this client: ${reason}`, options)
  }
}

/** No server was reached in time, or none of those that were knows a leader. */
export class Unreachable extends RaftError {
  readonly code = 'unreachable'
  override readonly retryable = true

  constructor(
    readonly after: number,
    reason: string,
    override readonly outcome: Outcome = 'none',
    missing: 'leader' | 'connection' = 'leader',
  ) {
    super(`no ${missing} within ${after} ms: ${reason}`)
  }
}

/** The client was closed. */
export class ClientClosed extends RaftError {
  readonly code = 'closed'

  constructor(override readonly outcome: Outcome) {
    super('the client is closed')
  }
}

/** The server does not accept this command or query. */
export class InvalidRequest extends RaftError {
  readonly code = 'rejected'

  constructor(
    readonly reason: string,
    /** `unknown` if an earlier attempt of the command got no response. */
    override readonly outcome: Outcome = 'none',
    /** The server's check has thrown or timed out, so a later attempt may be allowed. */
    readonly hasCheckFailed = false,
    advice?: string,
  ) {
    super(`the server does not accept the request: ${reason}${advice ? `. ${advice}` : ''}`)
  }
}

/** Any other error of a server. `kind` is the server's code. */
export class ServerError extends RaftError {
  readonly code = 'failed'

  constructor(
    readonly kind: string,
    message: string,
    override readonly outcome: Outcome,
    override readonly retryable: boolean,
  ) {
    super(message)
  }
}

/** The command was applied, but the server cannot send its result. */
export class ResultLost extends RaftError {
  readonly code = 'result-lost'
  override readonly outcome = 'unknown'

  constructor(
    readonly index: Index,
    readonly reason: string,
  ) {
    super(
      `the command was applied${index > 0 ? ` at index ${index}` : ''}, and its result cannot be sent: ${reason}`,
    )
  }
}

/** Whether another server may do better: this one lags, is cut off, stops, or is a witness. */
export const isAboutThisServer = (error: RaftError): boolean =>
  ['not-leader', 'timeout', 'stopped', 'no-state'].includes(
    error instanceof ServerError ? error.kind : error.code,
  )
