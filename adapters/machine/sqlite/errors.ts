import { isRaftError, RaftError, StorageError } from '../../../lib/protocol/errors.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'

/** SQLite or rxraft refused a statement. Every server refuses it, and the node continues. */
export class SqlError extends RaftError {
  readonly code: string = 'sql'

  /** Accepts the errors of another copy of rxraft: in a bundle, the worker thread and its module each have one. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (Function.prototype[Symbol.hasInstance].call(this, value)) return true
    const code = isRaftError(value) && value.code
    if (code === 'constraint-violated') return this === SqlError || this === ConstraintViolated
    return code === 'sql' && this === SqlError
  }
}

/** A statement violates a constraint of the schema. */
export class ConstraintViolated extends SqlError {
  override readonly code = 'constraint-violated'
}

/** Another node has the database open, or another program has written to it. */
export class DatabaseInUse extends StorageError {
  override readonly code = 'database-in-use'
}

/** SQLite cannot read the file, a page has changed, or another program has written to it. A start replaces it if it can. */
export class DatabaseDamaged extends StorageError {
  override readonly code = 'database-damaged'
}

/** The check before a query has failed. The query's caller gets this error, so it needs a code. */
export const checkingError = (path: string, cause: unknown): RaftError =>
  isRaftError(cause)
    ? cause
    : new StorageError(`the system refused to read ${path}: ${messageOf(cause)}. Check the disk`, {
        cause,
      })

export const messageOf = (error: unknown): string =>
  isInstance(error, Error) ? error.message : String(error)
