import type { ServerResponse } from 'node:http'
import { asyncScheduler, interval, type Observable, throttleTime } from 'rxjs'
import { LIVE_EVENTS, send, type HttpReply } from './replies.ts'

/** An event before the final response, or the final response itself. */
export interface ProgressEvent {
  readonly event: string
  readonly data: object
}

/** Minimum time between two events, in ms. */
const MIN_INTERVAL = 200

/**
 * Streams the progress of a request as server-sent events. The last event is the response. An error
 * before the first event is an ordinary response, and later an event `error` with the HTTP status
 * in its data.
 */
export function streamProgress(
  progress$: Observable<ProgressEvent>,
  refused: (error: unknown) => HttpReply,
  response: ServerResponse,
  keepAlive = 15_000,
): undefined {
  const write = (text: string): void => {
    if (!response.headersSent) response.writeHead(200, LIVE_EVENTS)
    response.write(text)
  }
  const alive = interval(keepAlive).subscribe(() => write(': still here\n\n'))
  const fail = (error: unknown): void => {
    const reply = refused(error)
    if (!response.headersSent) return send(response, reply)
    const { status, body } = reply
    const fields = JSON.parse(Buffer.from(body as string).toString()) as object
    write(formatEvent({ event: 'error', data: { status, ...fields } }))
    response.end()
  }
  progress$
    .pipe(throttleTime(MIN_INTERVAL, asyncScheduler, { leading: true, trailing: true }))
    .subscribe({
      next: (progress) => write(formatEvent(progress)),
      error: fail,
      complete: () => response.end(),
    })
    .add(alive)
  return undefined
}

const formatEvent = ({ event, data }: ProgressEvent): string =>
  `event: ${event}\ndata: ${JSON.stringify(data)}\n\n`
