import {
  combineLatest,
  distinctUntilChanged,
  map,
  of,
  scan,
  startWith,
  switchMap,
  timer,
  type Observable,
} from 'rxjs'
import type { Members, Notice } from 'rxraft'
import { ignoreError, type CoordinationNode } from './node.ts'

/** Milliseconds for a voter to come back. Jobs must not wait for ever for one that never does. */
const RETURN_TIMEOUT = 300_000

/** Why the majority depends on this server: another voter has `crashed` by itself, or is `away` for any other reason. */
export type Risk = 'crashed' | 'away' | undefined

type Absences = ReadonlyMap<string, Risk>

const AWAY = ['peer-disconnected', 'peer-unreachable', 'peer-down']

function noteAbsence(absences: Absences, { code, peer }: Notice): Absences {
  if (peer === undefined) return absences
  const next = new Map(absences)
  if (code === 'peer-connected') next.delete(peer)
  else if (code === 'peer-crashed') next.set(peer, 'crashed')
  else if (AWAY.includes(code) && !next.has(peer)) next.set(peer, 'away')
  return next
}

function riskOf(id: string, { voters, outgoing }: Members, absences: Absences): Risk {
  const reasons = [voters, outgoing].flatMap((ids) => {
    const absent = ids.flatMap((voter) => absences.get(voter) ?? [])
    const hasSpare = ids.length - absent.length - 1 > ids.length / 2
    return hasSpare || !ids.includes(id) ? [] : absent
  })
  return reasons.includes('crashed') ? 'crashed' : reasons[0]
}

/** Emits each change of the risk. A job that may kill this process should wait while there is one. */
export const risks = (node: CoordinationNode, notices: Observable<Notice>): Observable<Risk> =>
  combineLatest([
    ignoreError(node.members$),
    notices.pipe(scan(noteAbsence, new Map<string, Risk>())),
  ]).pipe(
    map(([members, absences]) => riskOf(node.id, members, absences)),
    distinctUntilChanged(),
    switchMap((risk) => {
      const over$ = timer(RETURN_TIMEOUT, node.scheduler).pipe(map(() => undefined))
      return risk === undefined ? of(risk) : over$.pipe(startWith(risk))
    }),
  )
