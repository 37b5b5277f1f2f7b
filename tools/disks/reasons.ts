import type { Violation } from './outcome.ts'

export interface Reason {
  readonly cells: RegExp
  /** Any other violation still fails the cell. */
  readonly violations: readonly Violation[]
  readonly reason: string
}

/** The cells that do not hold, and why. */
export const REASONS: readonly Reason[] = []
