import { isInstance } from '../support/values.ts'

/** Did a command that failed take effect? */
export type Outcome =
  /** No, and it never will. */
  | 'none'
  /** It may have, or still may. */
  | 'unknown'

/** The base class of all errors of rxraft. Each has a stable `code`. */
export abstract class RaftError extends Error {
  abstract readonly code: string
  /** The same call can succeed later, without a change. */
  readonly retryable: boolean = false
  readonly outcome: Outcome = 'none'
  /** From the operator `propose`, with the outcome `unknown`: so many values after the last result may take effect. */
  declare readonly unconfirmed?: number

  constructor(message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = new.target.name
  }
}

/**
 * Is this an error of rxraft? Also true for errors of another copy of this package, for which `instanceof RaftError` is false.
 */
export function isRaftError(error: unknown): error is RaftError {
  if (error instanceof RaftError) return true
  return isInstance(error, Error) && 'code' in error && 'outcome' in error && 'retryable' in error
}

/** The code of an error, if it is one of rxraft. */
export const codeOf = (error: unknown): string | undefined =>
  isRaftError(error) ? error.code : undefined
