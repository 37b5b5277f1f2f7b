import {
  distinctUntilChanged,
  filter,
  groupBy,
  map,
  merge,
  mergeMap,
  of,
  startWith,
  switchMap,
  timer,
  withLatestFrom,
  type Observable,
} from 'rxjs'
import { whyLeaderless, type NodeId, type Notice, type Trace } from 'rxraft'
import { throttleWithBackoff } from './throttleWithBackoff.ts'
import type { AnyNode } from '../anyNode.ts'
import { logLine, type LogLine } from './logLine.ts'

type IsReachable = (id: NodeId) => boolean

/** Log lines for the operator: notices, changes of the leader, and why there is no leader. */
export const logLines = (
  node: Pick<AnyNode, 'trace$' | 'role$' | 'leader$' | 'status$'>,
  isReachable: IsReachable,
  format = ({ message }: Notice): string => message,
): Observable<LogLine> => merge(notices(node, format), roles(node), leaders(node, isReachable))

const roles = ({ role$ }: Pick<AnyNode, 'role$'>): Observable<LogLine> =>
  role$.pipe(map(({ role }) => logLine('role-changed', `is a ${role}`)))

/** A transport repeats itself while it tries again. If the engine says the same twice, it has happened twice. */
export const isRepeated = (before: Notice, { source, message }: Notice): boolean =>
  source !== 'engine' && message === before.message

function notices(
  { trace$ }: Pick<AnyNode, 'trace$'>,
  format: (notice: Notice) => string,
): Observable<LogLine> {
  return trace$.pipe(
    filter((trace: Trace): trace is Notice => trace.type === 'notice'),
    // `leaders` reports these sooner, and repeats them.
    filter(({ code }) => code !== 'no-leader' && code !== 'leader-known'),
    groupBy(({ source, peer }) => `${source} ${peer}`),
    // Report a peer that stays away once, and not at each attempt to connect.
    mergeMap((notices$) => notices$.pipe(distinctUntilChanged(isRepeated))),
    map((notice) => ({ ...notice, message: format(notice) })),
  )
}

/** Emits each new leader, and while there is none, the reason. */
function leaders(
  { leader$, status$ }: Pick<AnyNode, 'leader$' | 'status$'>,
  isReachable: IsReachable,
): Observable<LogLine> {
  return leader$.pipe(
    switchMap((leader, i) => {
      if (leader !== undefined)
        return of(logLine('leader-known', `${leader.id} leads in term ${leader.term}`))
      const why$ = reasonsForNoLeader(status$, isReachable)
      // A server that has just started cannot know the leader yet.
      return i === 0 ? why$ : why$.pipe(startWith(logLine('leader-lost', 'no leader')))
    }),
  )
}

/**
 * Milliseconds between two checks for the reason. The first check waits as long, because elections
 * are short.
 */
const CHECK_INTERVAL = 3_000

/** Emits each new reason at once, and repeats the same one less and less often. */
const reasonsForNoLeader = (
  status$: AnyNode['status$'],
  isReachable: IsReachable,
): Observable<LogLine> =>
  timer(CHECK_INTERVAL, CHECK_INTERVAL).pipe(
    withLatestFrom(status$),
    map(([, status]) => whyLeaderless(status, isReachable)),
    filter((reason) => reason !== undefined),
    distinctUntilChanged(),
    switchMap((reason) =>
      timer(0, CHECK_INTERVAL).pipe(
        map(() => logLine('no-leader', reason)),
        throttleWithBackoff(),
      ),
    ),
  )
