// The life of a consumer during one term of its leader, as a pure machine. `consumerWork.ts` does the work of each phase.

export type Phase =
  /** Waits for the next commit. */
  | 'reading'
  /** This server lacks the next commit. */
  | 'behind'
  /** The commit has ended too many leaders. */
  | 'paused'
  /** The server stops, or transfers its leadership. */
  | 'held'
  /** Another consumer makes a watched attempt, and a death would count against both. */
  | 'queued'
  /** Puts the attempt into the log, where it counts as a death unless more follows. */
  | 'announcing'
  | 'handling'
  /** Moves the position, and emits the commit. */
  | 'handled'
  /** Puts into the log that the attempt has ended no process. */
  | 'withdrawing'
  /** Waits before the next attempt. */
  | 'resting'

export interface Life {
  readonly phase: Phase
  /** How often the handler has failed at the commit in hand. */
  readonly failures: number
}

/** What holds for the commit in hand when the work of a phase ends. */
export interface Situation {
  /** An operator has moved the position past it. */
  readonly isSkipped: boolean
  /** The leaders that have ended while they handled it. */
  readonly deaths: number
  readonly isHeld: boolean
  /** Attempts at it go into the log. */
  readonly isSuspect: boolean
  readonly hasRival: boolean
}

/** After so many deaths the consumer pauses. */
export const MAX_DEATHS = 3

export const READING: Life = { phase: 'reading', failures: 0 }

/** The life after the work of its phase, which has succeeded if `ok`. */
export function nextLife({ phase, failures }: Life, ok: boolean, situation: Situation): Life {
  const { isSkipped, isHeld, isSuspect } = situation
  switch (phase) {
    case 'reading':
      return ok ? attempt(0, situation) : { phase: 'behind', failures }
    case 'behind':
    case 'handled':
      return READING
    case 'paused':
    case 'held':
    case 'queued':
    case 'resting':
      return attempt(failures, situation)
    case 'announcing':
      if (isSkipped) return READING
      return { phase: ok && !isHeld ? 'handling' : 'withdrawing', failures }
    case 'handling':
      if (isSkipped) return READING
      if (ok) return { phase: 'handled', failures }
      return { phase: isSuspect ? 'withdrawing' : 'resting', failures: failures + 1 }
    case 'withdrawing':
      return { phase: 'resting', failures }
  }
}

function attempt(failures: number, situation: Situation): Life {
  if (situation.isSkipped) return READING
  if (situation.deaths >= MAX_DEATHS) return { phase: 'paused', failures }
  if (situation.isHeld) return { phase: 'held', failures }
  if (!situation.isSuspect) return { phase: 'handling', failures }
  return { phase: situation.hasRival ? 'queued' : 'announcing', failures }
}
