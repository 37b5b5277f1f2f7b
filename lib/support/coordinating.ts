/** A machine that may hold stored schedules. One in a thread knows that once it is open. */
export interface Coordinating {
  /** The machine answers the queries of `rxraft/coordination`. */
  readonly hasCoordination?: boolean | undefined
}
