import {
  catchError,
  concat,
  defer,
  distinctUntilChanged,
  EMPTY,
  endWith,
  filter,
  finalize,
  map,
  merge,
  mergeMap,
  of,
  repeat,
  share,
  takeUntil,
  takeWhile,
  tap,
  type Observable,
} from 'rxjs'
import type { NodeId } from 'rxraft'
import type { CredentialSource } from '../access/credentials.ts'
import { listedMembers, type MemberInfo } from '../memberList.ts'
import type { AnyNode } from '../anyNode.ts'
import { reportsFrom } from './gather/reportsFrom.ts'
import {
  foldMessage,
  NOTHING_KNOWN,
  shiftReport,
  wholeReport,
  type Message,
  type Overview,
} from './overview.ts'
import type { Report } from './report.ts'
import { reach, type PeerAccess } from '../httpClient/peers.ts'

/** Milliseconds before a server that does not answer is asked again. */
const RETRY = 500

export interface GatherOptions extends PeerAccess {
  readonly node: Pick<AnyNode, 'id' | 'members$'>
  /** The reports of this server, of which the first one has its past. */
  readonly own$: Observable<Report>
}

/**
 * Gathers the reports of all servers while somebody looks. Each subscriber first gets everything
 * that is known.
 */
export function gather({ node, own$, ...access }: GatherOptions): Observable<Message> {
  const { id, members$ } = node
  let overview = NOTHING_KNOWN
  const others$ = defer(() => {
    const asked = new Set<string>()
    return members$.pipe(
      mergeMap(listedMembers),
      mergeMap((member) => {
        const key = `${member.id} ${member.http}`
        if (member.id === id || asked.has(key)) return EMPTY
        asked.add(key)
        const { http, credentials } = reach(member, access)
        return messagesOf({ ...member, ...(http && { http }) }, credentials).pipe(
          takeUntil(leaves(member, members$)),
          finalize(() => asked.delete(key)),
        )
      }),
    )
  })
  const message$ = merge(own$.pipe(map(toMessage(id)), endWith(undefined)), others$).pipe(
    takeWhile((message) => message !== undefined),
    filter((message) => !repeatsCommits(message, overview)),
    tap({
      next: (message) => (overview = foldMessage(overview, { message, at: Date.now() })),
      finalize: () => (overview = NOTHING_KNOWN),
    }),
    share(),
  )
  return defer(() => merge(replay(overview, id), message$))
}

/**
 * The messages that tell a new subscriber what is known. This server's report names the members, so it comes last:
 * a viewer would judge a lost member by its last report.
 */
const replay = ({ servers, commits }: Overview, by: NodeId): Message[] => [
  { type: 'hello', by, at: Date.now() },
  ...Object.entries(servers)
    .sort(([a], [b]) => Number(a === by) - Number(b === by))
    .flatMap(([server, history]): Message[] => {
      const { at, lostAt } = history
      const report =
        server === by ? { ...wholeReport(history, Date.now()), commits } : wholeReport(history)
      return [
        ...(at === 0 ? [] : [toMessage(server)(report)]),
        ...(lostAt === undefined
          ? []
          : [{ type: 'lost', server, at: at === 0 ? Date.now() : lostAt } as const]),
      ]
    }),
]

/** All servers report the same commits, in reports of their own. The first one is enough. */
function repeatsCommits(message: Message, { commits }: Overview): boolean {
  if (message.type !== 'report' || message.report.since !== undefined) return false
  return (message.report.commits?.at(-1)?.index ?? Infinity) <= (commits.at(-1)?.index ?? 0)
}

/** Keeps the seconds of all servers aligned. Less than a second may be the delay of a report. */
const wholeSeconds = (ms: number): number => Math.trunc(ms / 1_000) * 1_000

const toMessage =
  (server: NodeId) =>
  (report: Report): Message => ({ type: 'report', from: server, report })

/** Emits when the server is no member any more, or has another address. */
const leaves = ({ id, http }: MemberInfo, members$: AnyNode['members$']): Observable<unknown> =>
  members$.pipe(
    filter((members) => !listedMembers(members).some((it) => it.id === id && it.http === http)),
  )

/** The reports of another server, with the times of this one's clock, and when it goes silent. */
function messagesOf({ id, http }: MemberInfo, credentials: CredentialSource): Observable<Message> {
  const report$ = http === undefined ? EMPTY : reportsFrom(http, credentials)
  const lost$ = defer(() => of<Message>({ type: 'lost', server: id, at: Date.now() }))
  return defer(() => {
    let ahead: number | undefined
    return report$.pipe(
      map((report) => shiftReport(report, (ahead ??= wholeSeconds(Date.now() - report.at)))),
      map(toMessage(id)),
    )
  }).pipe(
    catchError(() => EMPTY),
    (message$) => concat(message$, lost$),
    repeat({ delay: RETRY }),
    distinctUntilChanged((a, b) => a.type === 'lost' && b.type === 'lost'),
  )
}
