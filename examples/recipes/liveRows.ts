// A row of a table as server-sent events. See docs/guide/recipes.md#a-live-page-with-server-sent-events.
import type { ServerResponse } from 'node:http'
import { concatMap, EMPTY, endWith, interval, map, startWith, switchMap, take } from 'rxjs'
import type { Observable } from 'rxjs'
import { rowsOf, type Key } from 'rxraft/table'

/**
 * Returns a function that emits a row or `null`: at once, at each change, and after `checkEvery` ms
 * without one. It errors if this replica is cut off, and completes during a stop.
 */
export function liveRows<K extends Key, V>(
  node: { readIndex(): Observable<unknown> },
  table$: Observable<ReadonlyMap<K, V>>,
  checkEvery = 15_000,
): (key: K) => Observable<V | null> {
  const rows = rowsOf(table$)
  const checks$ = interval(checkEvery).pipe(concatMap(() => node.readIndex()))
  return (key) =>
    // A replica that lags first catches up with all that the browser can have seen elsewhere.
    node.readIndex().pipe(
      switchMap(() => rows.row(key)),
      map(() => checks$.pipe(startWith(undefined))),
      endWith(EMPTY),
      switchMap((ticks$) => ticks$),
      // The table that all browsers share can be a moment older than this one.
      concatMap(() => table$.pipe(take(1))),
      map((table) => table.get(key) ?? null),
    )
}

/** A browser that reads too slowly reconnects, so its events do not pile up. */
const MAX_BUFFERED_BYTES = 1 << 20

/** Sends each value as JSON. When the stream ends or errors, the browser reconnects. */
export function sendEvents(response: ServerResponse, values$: Observable<unknown>): void {
  if (response.closed) return
  response.writeHead(200, {
    'content-type': 'text/event-stream',
    'cache-control': 'no-store, no-transform',
    'x-accel-buffering': 'no',
    connection: 'close',
  })
  // The timeout drops a browser that has stopped reading, which would hold up a stop.
  const end = () => void response.setTimeout(1000).end()
  const view = values$.pipe(map((value) => `data: ${JSON.stringify(value)}\n\n`)).subscribe({
    next(event) {
      if (response.writableLength > MAX_BUFFERED_BYTES) response.destroy()
      else response.write(event)
    },
    error: end,
    complete: end,
  })
  response.on('close', () => view.unsubscribe())
}
