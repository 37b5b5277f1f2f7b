import type { Outcome } from '../protocol/errors/raftError.ts'

/** A command that a node has got, and has not ended. */
export interface Attempt {
  /** The error of an earlier attempt of this node that may have taken effect. */
  readonly unknownOutcome?: Error | undefined
  /** Drops a command that waits, and returns its outcome. Otherwise the observer will get the outcome. */
  withdraw(): Outcome | undefined
}

/** The key under which `node.submit` leaves the attempt, if its observer has such a property. */
export const ATTEMPT = /* @__PURE__ */ Symbol.for('rxraft.attempt')

export interface Cancelling {
  [ATTEMPT]: Attempt | undefined
}

export function noteAttempt(observer: object, attempt: Attempt | undefined): void {
  if (ATTEMPT in observer) observer[ATTEMPT] = attempt
}
