import { RaftError, StorageError } from '../../../lib/errors.ts'
import { isInstance } from '../../../lib/values.ts'

/** SQLite or rxraft refused a statement. Every server refuses it, and the node continues. */
export class SqlError extends RaftError {
  readonly code: string = 'sql'
}

/** A statement violates a constraint of the schema. */
export class ConstraintViolated extends SqlError {
  override readonly code = 'constraint-violated'
}

/** Another node has the database open, or another program has written to it. */
export class DatabaseInUse extends StorageError {
  override readonly code = 'database-in-use'
}

export const messageOf = (error: unknown): string =>
  isInstance(error, Error) ? error.message : String(error)
