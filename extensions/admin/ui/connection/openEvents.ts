import { Observable } from 'rxjs'
import { parseEvents, type ServerSentEvent } from '../../httpClient/sse.ts'
import { refusedBy } from './refused.ts'

type Send = (path: string, init: RequestInit) => Promise<Response>

/**
 * Emits the server-sent events of one response. Uses `fetch`, since `EventSource` cannot send a token.
 * Errors when the response ends, for event streams have no end.
 */
export function openEvents(path: string, last: string, send: Send): Observable<ServerSentEvent> {
  return new Observable((subscriber) => {
    const abort = new AbortController()
    const headers = last === '' ? {} : { 'last-event-id': last }
    const run = async (): Promise<never> => {
      const response = await send(path, { headers, signal: abort.signal })
      if (response.status >= 400 && response.status < 500) throw await refusedBy(response)
      if (!response.ok || response.body === null) throw new Error(response.statusText)
      for await (const event of parseEvents(chunksOf(response.body))) subscriber.next(event)
      throw new Error('the server has ended the stream')
    }
    run().catch((error: unknown) => subscriber.error(error))
    return () => abort.abort()
  })
}

/** Browsers learned to iterate over streams only lately. */
async function* chunksOf(body: ReadableStream<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const reader = body.getReader()
  for (;;) {
    const { done, value } = await reader.read()
    if (done) return
    yield value
  }
}
