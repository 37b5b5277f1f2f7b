/** The laws of the sweep, by the way in which each is broken. */
export type Violation =
  /** A linearizable read lacks an acknowledged command. */
  | 'lost'
  /** A read has a row that nobody wrote so, or a command ran twice. */
  | 'wrong'
  /** Damage has reached a sound replica, a newcomer or a backup. */
  | 'spread'
  /** The places of one directory have the identities of different clusters. */
  | 'two-clusters'
  /** An error is no `RaftError`. */
  | 'uncoded'
  /** An error does not name the fault. */
  | 'misnamed'
  /** A full disk or a lack of descriptors stops a running node. */
  | 'stops-in-shortage'
  /** A replica sets its files aside after a crash or a passing error. */
  | 'heals-without-damage'
  /** A replica does not serve again by itself. */
  | 'stays-down'
  /** A write that makes no progress is repeated without a pause. */
  | 'spins'
  | 'hang'
  /** The process ends, as by an uncaught error. */
  | 'crash'

export interface Outcome {
  /** The first violation of each kind. */
  readonly violations: Partial<Record<Violation, string>>
  /** What happened within the laws, such as `healed`. */
  readonly notes: readonly string[]
  /** Why the fault did not happen. Such a cell shows nothing. */
  readonly missed?: string | undefined
  /** Whether a node may still run, so that its process must end. */
  readonly hasLeftovers?: boolean
}
