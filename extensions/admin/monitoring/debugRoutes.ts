import { catchError, EMPTY, fromEvent, merge, takeUntil, timer } from 'rxjs'
import { Outflow, sendLarge } from '../http/outflow.ts'
import { json, refuse, type HttpReply } from '../http/replies.ts'
import type { RequestContext } from '../http/requestContext.ts'
import type { AnyNode } from '../anyNode.ts'
import type { Monitor } from './monitor.ts'
import { routesOf, type Routes } from '../http/routes.ts'
import { traceSummary } from './traceSummary.ts'

export interface DebugServices {
  readonly node: AnyNode
  readonly monitor: Monitor
}

export const debugRoutes = (services: DebugServices): Routes =>
  routesOf(services, {
    '/debug/config': { GET: debugConfig },
    '/debug/log': { GET: (service, { response }) => sendLarge(response, () => debugLog(service)) },
    '/debug/trace': { GET: debugTrace },
  })

export const TRACE_SECONDS = 10
export const MAX_TRACE_SECONDS = 60

const JSON_LINES = { 'content-type': 'application/x-ndjson' }

const jsonLine = (value: object): string => `${JSON.stringify(value)}\n`

function debugConfig(service: DebugServices): HttpReply {
  const { platform, arch, versions } = process
  return json(200, { settings: service.monitor.settings, nodejs: versions.node, platform, arch })
}

const debugLog = (service: DebugServices): HttpReply => ({
  status: 200,
  headers: JSON_LINES,
  body: service.monitor.records.map(jsonLine).join(''),
})

/** Streams the steps of the next seconds. The last line counts those that were dropped. */
function debugTrace({ node }: DebugServices, { response, params }: RequestContext): undefined {
  const seconds = secondsIn(params)
  response.writeHead(200, JSON_LINES)
  if (response.req.method === 'HEAD') return void response.end()
  // An idle server without peers makes no step that would send them.
  response.flushHeaders()
  const outflow = new Outflow(response)
  let dropped = 0
  node.trace$
    .pipe(
      catchError(() => EMPTY),
      takeUntil(merge(timer(seconds * 1000), fromEvent(response, 'close'))),
    )
    .subscribe({
      next: (trace) => {
        if (outflow.hasRoom) outflow.write(jsonLine({ time: Date.now(), ...traceSummary(trace) }))
        else dropped++
      },
      complete: () => response.end(jsonLine({ time: Date.now(), type: 'end', dropped })),
    })
}

function secondsIn(params: URLSearchParams): number {
  const text = params.get('seconds') ?? String(TRACE_SECONDS)
  if (Number(text) > 0 && Number(text) <= MAX_TRACE_SECONDS) return Number(text)
  const message = `seconds is ${JSON.stringify(text)}: expected more than 0, and at most ${MAX_TRACE_SECONDS}`
  throw refuse(400, 'bad-parameter', message)
}
