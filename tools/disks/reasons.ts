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
    cells: /^sqlite .* app\.db flip$/,
    violations: ['wrong'],
    reason: 'SQLite keeps no checksums: a server returns a flipped value until its next comparison',
  },
  {
    cells: /^sqlite \w+ running app\.db-shm (cut|empty)$/,
    violations: ['crash'],
    reason: 'SQLite maps this file into memory, so the system ends the process with SIGBUS',
  },
  {
    cells: /^sqlite \w+ EIO \w+ read app\.db-wal sqlite-/,
    violations: ['misnamed'],
    reason: 'libsql 0.5.29 ignores a failed read of its WAL, and then finds a broken page',
  },
]
