import type { Violation } from './outcome.ts'

export interface Reason {
  readonly cells: RegExp
  /** Any other violation still fails the cell. */
  readonly violations: readonly Violation[]
  readonly reason: string
}

/** The cells that do not hold, and why. */
export const REASONS: readonly Reason[] = [
  {
    cells: /^sqlite (first EIO backup|restore EIO write|again EIO grow) read app\.db sqlite-/,
    violations: ['misnamed', 'wrong', 'stays-down'],
    reason:
      'after a failed read, libsql 0.5.29 finds a broken page, or at times goes on with another one',
  },
  {
    cells: /^sqlite \w+ running app\.db-shm (cut|empty)$/,
    violations: ['crash'],
    reason: 'SQLite maps this file into memory, so the system ends the process with SIGBUS',
  },
  {
    cells: /^sqlite restore EIO write read app\.db-wal sqlite-/,
    violations: ['misnamed', 'stays-down'],
    reason:
      'libsql 0.5.29 reports a failed read of its WAL in a commit as damage, which a lone server cannot heal',
  },
  {
    cells: /^sqlite \w+ EIO \w+ read app\.db-wal sqlite-/,
    violations: ['misnamed'],
    reason: 'libsql 0.5.29 ignores a failed read of its WAL, and then finds a broken page',
  },
]
