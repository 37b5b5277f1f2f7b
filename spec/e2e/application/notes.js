import { isMainThread } from 'node:worker_threads'
import { ConstraintViolated, SqlError } from 'rxraft/machine/sqlite'

export const driver = 'libsql'
export const migrations = ['create table note (text text not null unique)']

export function apply(db, text) {
  try {
    db.run('insert into note values (?)', text)
    return isMainThread ? 'main' : 'worker'
  } catch (error) {
    if (text !== null) throw error
    return error instanceof ConstraintViolated && error instanceof SqlError ? 'caught' : 'unknown'
  }
}
