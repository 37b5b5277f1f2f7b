import type { ServerResponse } from 'node:http'
import type { Server } from 'node:net'
import {
  endWith,
  fromEvent,
  interval,
  map,
  merge,
  takeUntil,
  takeWhile,
  type Observable,
} from 'rxjs'
import { Outflow } from '../http/outflow.ts'
import { LIVE_EVENTS } from '../http/replies.ts'
import type { RequestContext } from '../http/requestContext.ts'
import type { OverviewStreams } from './streams.ts'
import { routesOf, type Routes } from '../http/routes.ts'
import type { Message } from './overview.ts'
import type { Report } from './report.ts'
import { KEEP_ALIVE_INTERVAL } from './silence.ts'

export interface OverviewServices {
  readonly overview: OverviewStreams
}

export const overviewRoutes = (services: OverviewServices): Routes =>
  routesOf(services, {
    '/overview': { GET: clusterOverview },
    '/overview/own': { GET: ownReports },
  })

/** Bytes that may wait for a client that does not read. */
const MAX_UNREAD = 4 * 1024 * 1024

/** What this server reports about itself: first the last 15 minutes, then every change. */
function ownReports(service: OverviewServices, context: RequestContext): Promise<undefined> {
  const { overview } = service
  const withKeys = mayListKeys(context)
  return stream(
    context.response,
    overview.own$.pipe(map((it) => (withKeys ? it : withoutKeys(it)))),
  )
}

/** The same of all servers, as messages. */
function clusterOverview(service: OverviewServices, context: RequestContext): Promise<undefined> {
  const { overview } = service
  const withKeys = mayListKeys(context)
  const shown = (message: Message): Message =>
    withKeys || message.type !== 'report'
      ? message
      : { ...message, report: withoutKeys(message.report) }
  return stream(context.response, overview.all$.pipe(map(shown)))
}

/** A client that may only read some keys does not see the names of the others. */
const mayListKeys = ({ right }: RequestContext): boolean => (right?.prefix ?? '') === ''

const withoutKeys = (report: Report): Report =>
  report.commits === undefined
    ? report
    : { ...report, commits: report.commits.map(({ keys: _, ...commits }) => commits) }

/** Streams values as server-sent events until the client disconnects. */
function stream(response: ServerResponse, value$: Observable<object>): Promise<undefined> {
  const outflow = new Outflow(response)
  // The first values are the large ones.
  return outflow.whenRoom(() => writeEvents(response, outflow, value$))
}

function writeEvents(response: ServerResponse, outflow: Outflow, value$: Observable<object>): void {
  // A server that stops must not get the next request on this connection.
  response.writeHead(200, { ...LIVE_EVENTS, connection: 'close' })
  if (response.req.method === 'HEAD') return void response.end()
  const event$ = value$.pipe(map((value) => `data: ${JSON.stringify(value)}\n\n`))
  // An open dashboard must not keep `server.close()` of an application waiting.
  const { server } = response.req.socket as { readonly server?: Server }
  const wasListening = server?.listening
  const alive$ = interval(KEEP_ALIVE_INTERVAL).pipe(
    map(() => (wasListening && !server.listening ? undefined : ':\n\n')),
  )
  merge(event$.pipe(endWith(undefined)), alive$)
    .pipe(
      takeWhile((text) => text !== undefined),
      takeUntil(fromEvent(response, 'close')),
    )
    .subscribe({
      next: (text) => {
        outflow.write(text)
        if (response.writableLength > MAX_UNREAD) response.destroy()
      },
      error: () => response.destroy(),
      complete: () => response.end(),
    })
}
