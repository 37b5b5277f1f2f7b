import { existsSync } from 'node:fs'
import {
  concat,
  concatMap,
  defer,
  EMPTY,
  ignoreElements,
  map,
  merge,
  of,
  retry,
  Subject,
  switchMap,
  take,
  tap,
  timer,
} from 'rxjs'
import type { Observable } from 'rxjs'
import { messageOf, type Status } from 'rxraft'
import { inspect } from 'rxraft/storage/file'
import type { CredentialSource } from '../../../extensions/admin/access/credentials.ts'
import { formatMemberAddresses, type MemberAddresses } from '../../../extensions/admin/addresses.ts'
import { requestOnSubscribe } from '../../../extensions/admin/httpClient/requestWithRetry.ts'
import { throttleWithBackoff } from '../../../extensions/admin/monitoring/throttleWithBackoff.ts'
import {
  ClientError,
  jsonIn,
  HttpError,
  type HttpResponse,
  type HttpRequest,
} from '../../../extensions/admin/httpClient/httpRequest.ts'
import type { AnyNode } from '../../../extensions/admin/anyNode.ts'
import { listedMembers } from '../../../extensions/admin/memberList.ts'
import { wasMember } from './membershipMarker.ts'
import { isSameCluster, isRemovedFrom, Removed, type Membership } from './removal.ts'
import { logLine, type LogLine } from '../../../extensions/admin/monitoring/logLine.ts'

/** How a server joins an existing cluster. */
export interface JoinOptions extends MemberAddresses {
  readonly id: string
  /** Name of the cluster. Servers of other clusters are refused. */
  readonly cluster: string
  /** URLs of servers of the cluster, such as `http://127.0.0.1:8001`. */
  readonly contacts: readonly string[]
  /** Credentials for requests to the other servers. */
  readonly credentials?: CredentialSource
  /** Role of the new member. */
  readonly as: 'voters' | 'learners' | 'witnesses'
}

/** Milliseconds between two requests to join. */
const PAUSE = 500

/** Maximum time without data from a server that is asked for the members, in ms. */
const MEMBERS_TIMEOUT = 5_000

/**
 * Maximum time without data from a server that adds this one, in ms. It sends a keep-alive every 15
 * s.
 */
const JOIN_TIMEOUT = 40_000

/**
 * Errors if the directory is empty: the votes and entries that this server has acknowledged are
 * lost.
 */
export function requireExistingData(id: string, directory: string): Observable<never> {
  return defer(() => isEmpty(directory)).pipe(
    map((isNew) => {
      if (isNew)
        throw new Error(`${directory} is empty, which '--existing' does not allow: ${remedy(id)}`)
    }),
    ignoreElements(),
  )
}

export const remedy = (id: string): string =>
  `check '--data' and its volume. If the data is lost, remove ${id} from the members, and join under another id`

async function isEmpty(directory: string): Promise<boolean> {
  return !existsSync(directory) || (await inspect(directory)).logId === undefined
}

/**
 * Requests to join unless this server is a member already, and emits log lines about it. Asks the
 * contacts, then `others`, then the members in its log. Completes when this server is a member.
 * Errors with `Removed` if the cluster has removed it.
 */
export function join(
  node: AnyNode,
  options: JoinOptions,
  directory: string,
  others: readonly string[] = [],
): Observable<LogLine> {
  const { id, contacts } = options
  const booted$ = node.role$.pipe(take(1))
  return booted$.pipe(
    switchMap(() => node.status$.pipe(take(1))),
    switchMap((status) => {
      if (isIn(status, options)) return EMPTY
      const servers = [...new Set([...contacts, ...others, ...httpAddressesIn(status)])]
      return concat(
        of(logLine('joining', `asking ${contacts.join(' or ')} to add ${id}`)),
        verifyNotRemoved(status, options, directory, servers),
        retryUntilAccepted(options, joinRequest(options), { servers, timeout: JOIN_TIMEOUT }).pipe(
          map((response) =>
            'code' in response ? response : logLine('joined', `${id} has joined the cluster`),
          ),
        ),
      )
    }),
  )
}

const isIn = ({ members }: Status, { id, as }: JoinOptions): boolean =>
  members.voters.includes(id) || (as === 'learners' && members.learners.includes(id))

/** HTTP addresses of the other members, from this server's log. */
const httpAddressesIn = ({ id, members }: Status): string[] =>
  listedMembers(members).flatMap((member) =>
    member.id === id || member.http === undefined ? [] : [member.http],
  )

/**
 * Errors with `Removed` if this server was a member and is none now. It cannot join again under the
 * same id.
 */
const verifyNotRemoved = (
  status: Status,
  options: JoinOptions,
  directory: string,
  servers: readonly string[],
): Observable<LogLine> =>
  membershipAt(options, servers).pipe(
    concatMap((known) => {
      if ('code' in known) return [known]
      if (wasMember(directory) && isRemovedFrom(known, status))
        throw new Removed(status.id, known.index)
      return []
    }),
  )

/**
 * Emits the members as the first server that responds knows them, and before that, log lines.
 * Errors if that server belongs to another cluster.
 */
export const membershipAt = (
  options: JoinOptions,
  servers: readonly string[],
): Observable<LogLine | Membership> =>
  retryUntilAccepted(
    options,
    { method: 'GET', path: '/members' },
    { servers, timeout: MEMBERS_TIMEOUT },
  ).pipe(
    map((response) => {
      if ('code' in response) return response
      const known = jsonIn<Membership>(response)
      if (isSameCluster(options.cluster, known)) return known
      throw new Error(
        `${response.server} belongs to cluster "${known.cluster}", but '--cluster' is "${options.cluster}": ` +
          "correct '--join' or '--cluster'",
      )
    }),
  )

function joinRequest({ id, as, ...addresses }: JoinOptions): HttpRequest {
  const change = { [as]: [id], addresses: { [id]: formatMemberAddresses(addresses) } }
  const headers = { accept: 'text/event-stream' }
  // `force`: skip the check that this server answers at its address, since it has just sent this
  // request.
  return {
    method: 'POST',
    path: '/members?force=true',
    headers,
    body: Buffer.from(JSON.stringify(change)),
  }
}

/**
 * Repeats a request until a server accepts it, and emits why it waits, less and less often.
 * Repeating is safe: the leader makes a change only once. Errors if the request can never succeed.
 */
function retryUntilAccepted(
  { id, credentials }: JoinOptions,
  ask: HttpRequest,
  { servers, timeout }: { readonly servers: readonly string[]; readonly timeout: number },
): Observable<LogLine | HttpResponse> {
  let first = -1
  // Start with another server each time, since one may not respond for long.
  const next = (): string[] => {
    first = (first + 1) % servers.length
    return [...servers.slice(first), ...servers.slice(0, first)]
  }
  const waits$ = new Subject<LogLine>()
  const response$ = defer(() =>
    requestOnSubscribe(ask, { servers: next(), timeout, credentials }),
  ).pipe(
    map((response) => {
      if (response.status < 400) return response
      throw new HttpError(response)
    }),
    retry({
      delay: (error: unknown) => {
        if (!isRetryable(error)) throw error
        waits$.next(logLine('join-waiting', formatWaiting(id, error)))
        return timer(PAUSE)
      },
    }),
    tap({ complete: () => waits$.complete() }),
  )
  return merge(waits$.pipe(throttleWithBackoff()), response$)
}

function formatWaiting(id: string, error: unknown): string {
  const cause = messageOf(error)
  if (error instanceof HttpError) return `${id} is waiting to join: ${cause}`
  return `${id} cannot reach the cluster: ${cause}. It keeps trying: start a server there, or correct '--join'`
}

/** No server responds, there is no leader, or another change is in progress. */
const isRetryable = (error: unknown): boolean =>
  error instanceof ClientError ||
  (error instanceof HttpError && (error.status >= 500 || error.status === 409))
