import type { Index, Millis, NodeId } from '../../types.ts'

/** What a server knows about the soundness of its database (`comparison/audit.ts`). */
export interface Audit {
  readonly saved: SavedAudit
  /** The barrier that this server wants for its new copy, and how far it has applied meanwhile. */
  readonly request?: { readonly ticket: number; readonly applied: Index } | undefined
  /** Comparisons that have no verdict yet. */
  readonly runs: readonly AuditRun[]
  /** When this server began to replace its damaged database. */
  readonly replacingSince?: Millis | undefined
  /** The last finding in a copy that this server has made, and whether it keeps the database all the same. */
  readonly finding?: { readonly reason: string; readonly isKept: boolean } | undefined
}

/** Saved among the findings: do not rename the fields. */
export interface SavedAudit {
  /** The database is a copy of this server's, and no independent one has confirmed it. */
  readonly source?: NodeId | undefined
  /** The copy awaits its first comparison. */
  readonly isNew?: true | undefined
  readonly damage?: Damage | undefined
  /** The wall clock at the last daily comparison. */
  readonly dailyAt?: Millis | undefined
}

export interface Damage {
  readonly reason: string
  /** Two independent databases have agreed on other data. */
  readonly isOutvoted: boolean
}

export interface AuditRun {
  readonly ticket: number
  readonly index: Index
  readonly begunAt: Millis
  /** When this server had its own hash. */
  readonly hashedAt?: Millis
}

export const NO_AUDIT: Audit = { saved: {}, runs: [] }

/** Whether readers wait, because the database is damaged or not compared yet. */
export const isInDoubt = ({ saved }: Audit): boolean =>
  saved.isNew === true || saved.damage !== undefined
