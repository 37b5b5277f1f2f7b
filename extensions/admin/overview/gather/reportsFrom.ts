import { buffer } from 'node:stream/consumers'
import { filter, map, Observable } from 'rxjs'
import type { CredentialSource } from '../../access/credentials.ts'
import { HttpError, open } from '../../httpClient/httpRequest.ts'
import { parseEvents, type ServerSentEvent } from '../../httpClient/sse.ts'
import { failWhenSilent } from '../silence.ts'
import type { Report } from '../report.ts'

/** Milliseconds that a server has to begin its response. */
const TIMEOUT = 1_000

/** Path of a server's own reports. */
const OWN_REPORTS = '/overview/own'

/** The reports of the server at this address. Errors once it does not answer. */
export const reportsFrom = (server: string, credentials: CredentialSource): Observable<Report> =>
  eventsFrom(server, credentials).pipe(
    failWhenSilent(),
    filter(({ data }) => data !== ''),
    map(({ data }) => JSON.parse(data) as Report),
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
