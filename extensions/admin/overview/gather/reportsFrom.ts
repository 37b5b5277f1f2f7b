import { buffer } from 'node:stream/consumers'
import { catchError, exhaustMap, filter, map, Observable, throwError, timer } from 'rxjs'
import type { CredentialSource } from '../../access/credentials.ts'
import { HttpError, jsonIn, open, send } from '../../httpClient/httpRequest.ts'
import type { StatusBody } from '../../httpClient/clusterStatus.ts'
import { parseEvents, type ServerSentEvent } from '../../httpClient/sse.ts'
import { failWhenSilent } from '../silence.ts'
import type { Facts, Report, RoleSince } from '../report.ts'

/** Milliseconds that a server has to begin its response. */
const TIMEOUT = 1_000

/** Path of a server's own reports. */
const OWN_REPORTS = '/overview/own'

/**
 * The reports of the server at this address. Errors once it does not answer. A server of an earlier
 * version has no reports: they are made from its status.
 */
export const reportsFrom = (server: string, credentials: CredentialSource): Observable<Report> =>
  eventsFrom(server, credentials).pipe(
    failWhenSilent(),
    filter(({ data }) => data !== ''),
    map(({ data }) => JSON.parse(data) as Report),
    catchError((error: unknown) =>
      error instanceof HttpError && error.status === 404
        ? reportsByStatus(server, credentials)
        : throwError(() => error),
    ),
  )

/** Server-sent events. Errors when they end. */
export const eventsFrom = (
  server: string,
  credentials: CredentialSource,
  path = OWN_REPORTS,
): Observable<ServerSentEvent> =>
  new Observable((subscriber) => {
    const abort = new AbortController()
    const read = async (): Promise<void> => {
      const request = { method: 'GET', path, signal: abort.signal } as const
      const response = await open(server, request, TIMEOUT, credentials)
      const { statusCode: status = 0, headers } = response
      if (status !== 200) {
        throw new HttpError({ server, status, headers, body: await buffer(response) })
      }
      for await (const event of parseEvents(response)) subscriber.next(event)
      throw new Error(`${server} has ended its reports`)
    }
    read().catch((error: unknown) => subscriber.error(error))
    return () => abort.abort()
  })

/** Asks a server of an earlier version twice a second, to notice its failure in time. */
function reportsByStatus(server: string, credentials: CredentialSource): Observable<Report> {
  let role: RoleSince | undefined
  return timer(0, 500).pipe(
    exhaustMap(async () => {
      const response = await send(server, { method: 'GET', path: '/status' }, TIMEOUT, credentials)
      if (response.status !== 200) throw new HttpError(response)
      return jsonIn<StatusBody>(response)
    }),
    map((status): Report => {
      const at = Date.now()
      const { term, leader } = status
      const isSame = role?.term === term && role.leader === (leader ?? undefined)
      const isFirst = role === undefined
      const changed = isSame ? undefined : roleOf(status, at)
      role = changed ?? role
      return {
        at,
        ...(isFirst && { since: at }),
        facts: factsOf(status),
        ...(changed && { roles: [changed] }),
      }
    }),
  )
}

const roleOf = ({ role, term, leader }: StatusBody, at: number): RoleSince => ({
  at,
  role: role === 'leader' || role === 'follower' ? role : 'candidate',
  term,
  leader: leader ?? undefined,
})

function factsOf(status: StatusBody): Partial<Facts> {
  const { id, cluster, version, members, appliedIndex, disk } = status
  return {
    id,
    ...(cluster !== undefined && { cluster }),
    ...(version !== undefined && { version }),
    members,
    appliedIndex,
    ...(disk && { disk: { used: disk.size - disk.free, limit: disk.size } }),
  }
}
