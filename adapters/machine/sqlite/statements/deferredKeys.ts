import type { Connection, Statement } from '../drivers.ts'
import { ConstraintViolated, messageOf } from '../errors.ts'

/**
 * No driver shows SQLite's count of deferred violations. But only while there is one does SQLite read the children of a
 * new parent row, and the key of this child overflows when it is read.
 */
const PROBE = `
  create temp table _rxraft_parent (id integer primary key);
  create temp table _rxraft_child (n);
  insert into _rxraft_child values (-9223372036854775808);
  alter table _rxraft_child add parent as (abs(n)) references _rxraft_parent deferrable initially deferred`

/** Checks deferred foreign keys after each command. SQLite would wait for the commit, and fail all its commands. */
export class DeferredKeys {
  #areInSchema: boolean | undefined
  readonly #steps: readonly [begin: Statement, probe: Statement, undo: Statement, end: Statement]

  constructor(private readonly connection: Connection) {
    connection.exec(PROBE)
    this.#steps = [
      connection.prepare('savepoint probe'),
      connection.prepare('insert into _rxraft_parent values (1)'),
      connection.prepare('rollback to probe'),
      connection.prepare('release probe'),
    ]
  }

  /** Call it after each migration and each rollback. */
  forgetSchema(): void {
    this.#areInSchema = undefined
  }

  /** Returns the error of a key that refers to no row. Takes the same time for any size of the database. */
  findViolation(): ConstraintViolated | undefined {
    const sql = "select 1 from sqlite_schema where sql like '%initially%deferred%' limit 1"
    this.#areInSchema ??= this.connection.prepare(sql).rows([]).length > 0
    if (!this.#areInSchema) return undefined
    const [begin, probe, undo, end] = this.#steps
    let violation: ConstraintViolated | undefined
    begin.run([])
    try {
      probe.run([])
    } catch (error) {
      if (!messageOf(error).includes('integer overflow')) throw error
      violation = new ConstraintViolated('FOREIGN KEY constraint failed')
    }
    undo.run([])
    end.run([])
    return violation
  }
}
