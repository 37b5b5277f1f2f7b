// The law: a server whose end would cost the majority takes no job that may just have ended another member.

import {
  distinctUntilChanged,
  EMPTY,
  expand,
  map,
  of,
  scan,
  skipWhile,
  switchMap,
  timer,
  type Observable,
} from 'rxjs'
import type { Members, Notice } from 'rxraft'
import { absencesOf, type Absence, type Absences, type Reason } from './absences.ts'
import type { CoordinationNode } from './node.ts'

/** Milliseconds for a member to come back. Jobs must not wait for ever for one that never does. */
const RETURN_TIMEOUT = 300_000

/** Why a member is absent while the majority depends on this server. */
export type Risk = Reason | undefined

interface Danger {
  readonly causes: readonly Absence[]
  /** How many voters the cluster had when it began. */
  readonly voters: number
}

const NO_DANGER: Danger = { causes: [], voters: 0 }

const recent = (causes: readonly Absence[], now: number): Absence[] =>
  causes.filter(({ since }) => now < since + RETURN_TIMEOUT)

function nextDanger(
  { id, scheduler }: CoordinationNode,
  last: Danger,
  { voters, outgoing }: Members,
  absences: Absences,
): Danger {
  const hasSpare = (ids: readonly string[]): boolean =>
    ids.filter((voter) => !absences.has(voter)).length - 1 > ids.length / 2
  const tight = [voters, outgoing].filter((ids) => ids.length > 0 && !hasSpare(ids))
  const current = tight.some((ids) => ids.includes(id)) ? [...absences.values()] : []
  // With `sameHost`, a dead voter costs the cluster its votes, and that gives it no spare voter.
  const hasShrunk = tight.some((ids) => ids.length < last.voters)
  const kept = hasShrunk ? recent(last.causes, scheduler.now()) : []
  const causes = recent([...new Set([...kept, ...current])], scheduler.now())
  if (causes.length === 0) return NO_DANGER
  return {
    causes,
    voters: kept.length > 0 ? last.voters : Math.max(voters.length, outgoing.length),
  }
}

const riskOf = (causes: readonly Absence[]): Risk =>
  causes.some(({ reason }) => reason === 'crashed') ? 'crashed' : causes[0]?.reason

/** Emits each change of the risk. A job that may kill this process should wait while there is one. */
export function risks(node: CoordinationNode, notices$: Observable<Notice>): Observable<Risk> {
  const { scheduler } = node
  const withoutOldest = (causes: readonly Absence[]): Observable<readonly Absence[]> => {
    if (causes.length === 0) return EMPTY
    const oldest = Math.min(...causes.map(({ since }) => since))
    return timer(oldest + RETURN_TIMEOUT - scheduler.now(), scheduler).pipe(
      map(() => causes.filter(({ since }) => since > oldest)),
    )
  }
  return absencesOf(node, notices$).pipe(
    scan((last, [members, absences]) => nextDanger(node, last, members, absences), NO_DANGER),
    switchMap(({ causes }) => of(causes).pipe(expand(withoutOldest))),
    map(riskOf),
    skipWhile((risk) => risk === undefined),
    distinctUntilChanged(),
  )
}
