import {
  catchError,
  concat,
  defer,
  distinct,
  distinctUntilChanged,
  EMPTY,
  filter,
  from,
  map,
  merge,
  mergeMap,
  of,
  repeat,
  share,
  takeUntil,
  tap,
  type Observable,
} from 'rxjs'
import type { NodeId } from 'rxraft'
import type { CredentialSource } from '../access/credentials.ts'
import { listedMembers, type MemberInfo } from '../http/memberList.ts'
import type { StoreNode } from '../store/types.ts'
import { reportsFrom } from './gather/reportsFrom.ts'
import { foldMessage, NOTHING_KNOWN, shiftReport, wholeReport, type Message } from './overview.ts'
import type { Report } from './report.ts'

/** Milliseconds before a server that does not answer is asked again. */
const RETRY = 500

export interface GatherOptions {
  readonly node: Pick<StoreNode, 'id' | 'members$'>
  /** The reports of this server, of which the first one has its past. */
  readonly own$: Observable<Report>
  readonly credentials: CredentialSource
}

/**
 * Gathers the reports of all servers while somebody looks. Each subscriber first gets everything
 * that is known.
 */
export function gather({ node, own$, credentials }: GatherOptions): Observable<Message> {
  const { id, members$ } = node
  let overview = NOTHING_KNOWN
  const others$ = members$.pipe(
    mergeMap(listedMembers),
    filter((member) => member.id !== id),
    distinct(({ id: other, http }) => `${other} ${http}`),
    mergeMap((member) => messagesOf(member, credentials).pipe(takeUntil(leaves(member, members$)))),
  )
  const message$ = merge(own$.pipe(map(toMessage(id))), others$).pipe(
    tap({
      subscribe: () => (overview = { ...NOTHING_KNOWN, by: id }),
      next: (message) => (overview = foldMessage(overview, { message, at: Date.now() })),
    }),
    share(),
  )
  return defer(() => {
    const known$ = from(Object.entries(overview.servers)).pipe(
      mergeMap(([server, history]): Message[] => [
        { type: 'report', from: server, report: wholeReport(history) },
        ...(history.lostAt === undefined
          ? []
          : [{ type: 'lost', server, at: history.lostAt } as const]),
      ]),
    )
    return merge(of<Message>({ type: 'hello', by: id, at: Date.now() }), known$, message$)
  })
}

const toMessage =
  (server: NodeId) =>
  (report: Report): Message => ({ type: 'report', from: server, report })

/** Emits when the server is no member any more, or has another address. */
const leaves = ({ id, http }: MemberInfo, members$: StoreNode['members$']): Observable<unknown> =>
  members$.pipe(
    filter((members) => !listedMembers(members).some((it) => it.id === id && it.http === http)),
  )

/** The reports of another server, with the times of this one's clock, and when it goes silent. */
export function messagesOf(
  { id, http }: MemberInfo,
  credentials: CredentialSource,
): Observable<Message> {
  const report$ = http === undefined ? EMPTY : reportsFrom(http, credentials)
  const lost$ = defer(() => of<Message>({ type: 'lost', server: id, at: Date.now() }))
  return defer(() => {
    let ahead: number | undefined
    return report$.pipe(
      map((report) => shiftReport(report, (ahead ??= Date.now() - report.at))),
      map(toMessage(id)),
    )
  }).pipe(
    catchError(() => EMPTY),
    (message$) => concat(message$, lost$),
    repeat({ delay: RETRY }),
    distinctUntilChanged((a, b) => a.type === 'lost' && b.type === 'lost'),
  )
}
