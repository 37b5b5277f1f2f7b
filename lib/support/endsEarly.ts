import type { Observable } from 'rxjs'

/** The key of an option for a listener whose clients must leave before its server closes. */
export const ENDS_EARLY: unique symbol = Symbol.for('rxraft.endsEarly')

export interface EndsEarly {
  /** Gets a cold stream that refuses new clients, ends the others gracefully, and then completes. */
  readonly [ENDS_EARLY]?: (end$: Observable<never>) => void
}
