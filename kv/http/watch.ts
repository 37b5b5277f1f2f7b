import type { ServerResponse } from 'node:http'
import {
  auditTime,
  endWith,
  fromEvent,
  ignoreElements,
  interval,
  merge,
  takeUntil,
  type Observable,
} from 'rxjs'
import type { Index } from 'rxraft'
import type { Change, ChangeBuffer } from '../changes/changeBuffer.ts'
import { WatchCursor } from '../changes/watchCursor.ts'
import { KEEP_ALIVE_HEADER } from '../../extensions/admin/httpClient/sse.ts'
import { Outflow } from '../../extensions/admin/http/outflow.ts'
import { EVENT_STREAM, refuse } from '../../extensions/admin/http/replies.ts'
import { encodeValue } from '../../extensions/admin/http/values.ts'

export interface WatchOptions {
  readonly prefix: string
  /** Index of the first change. */
  readonly from: Index
  /** Milliseconds between keep-alives. Default: 5,000. */
  readonly keepAlive?: number
  /** Emits if this server can no longer tell whether there are changes. Default: never. */
  readonly lost$?: Observable<Problem>
}

/** Data of the event `error`, which ends the stream. */
export interface Problem {
  readonly error: string
  readonly message: string
}

/** Milliseconds between two keep-alives. */
const KEEP_ALIVE = 5_000

/** Milliseconds between progress events for a client whose keys do not change. */
const PROGRESS_INTERVAL = 500

/**
 * Streams changes as server-sent events until the client disconnects or the node stops. A slow
 * client needs no buffer, because it is a position in the shared changes. Its stream ends with an
 * event `error` once its next change is dropped, or without one if it reads nothing between two
 * keep-alives.
 */
export function watch(
  response: ServerResponse,
  changes: ChangeBuffer,
  options: WatchOptions,
): void {
  const { prefix, from, keepAlive = KEEP_ALIVE, lost$ } = options
  if (!changes.isWhole(from, prefix)) {
    const { error, message, first } = compacted(changes)
    throw refuse(410, error, message, { fields: { first } })
  }
  response.writeHead(200, { ...EVENT_STREAM, [KEEP_ALIVE_HEADER]: String(keepAlive) })
  if (response.req.method === 'HEAD') return void response.end()
  const outflow = new Outflow(response)
  const stream = new EventStream(response, outflow, changes, prefix, from)
  stream.start()
  stream.write()
  const stopped$ = changes.grown$.pipe(ignoreElements(), endWith('stopped'))
  const over$ = merge(fromEvent(response, 'close'), stopped$)
  merge(changes.grown$, fromEvent(response, 'drain'), outflow.freed$)
    .pipe(takeUntil(over$))
    .subscribe(() => stream.write())
  changes.grown$
    .pipe(auditTime(PROGRESS_INTERVAL), takeUntil(over$))
    .subscribe(() => stream.progress())
  const error = (): void => undefined
  lost$?.pipe(takeUntil(over$)).subscribe({ next: (problem) => stream.fail(problem), error })
  interval(keepAlive)
    .pipe(takeUntil(over$))
    .subscribe({ next: () => stream.keepAlive(), complete: () => stream.end() })
}

/** The events of one client. Writes only as fast as the client reads. */
class EventStream {
  readonly #reader: WatchCursor
  /** Index of the last event. The client resumes after it. */
  #reached: Index
  #isStuck = false

  constructor(
    private readonly response: ServerResponse,
    private readonly outflow: Outflow,
    private readonly changes: ChangeBuffer,
    prefix: string,
    from: Index,
  ) {
    this.#reader = new WatchCursor(changes, prefix, Math.max(from, changes.first))
    this.#reached = from - 1
  }

  start(): void {
    this.response.write(`id: ${this.#reached}\n\n`)
  }

  /** Writes available changes until the client's buffer or the memory is full. Returns whether all are written. */
  write(): boolean {
    const { response, outflow } = this
    if (response.writableEnded) return false
    if (!response.writableNeedDrain) this.#isStuck = false
    while (!response.writableEnded && !response.writableNeedDrain && outflow.hasRoom) {
      const change = this.#reader.read()
      if (change === undefined) return true
      if (change === 'dropped') this.fail(compacted(this.changes))
      else {
        this.#reached = resumeId(change)
        outflow.write(formatChange(change))
      }
    }
    return false
  }

  /**
   * Sends an id without data. It makes no event, but the client resumes after it. So a client whose
   * keys do not change never falls behind.
   */
  progress(sign = ''): void {
    const isWritten = this.write()
    const { response, changes } = this
    if (response.writableEnded || response.writableNeedDrain) return
    const hasMoved = isWritten && changes.last > this.#reached
    if (hasMoved) this.#reached = changes.last
    if (hasMoved || sign !== '') response.write(`${sign}id: ${this.#reached}\n\n`)
  }

  /** Sends a keep-alive. Disconnects a client that has read nothing since the last one. */
  keepAlive(): void {
    this.progress(': still here\n')
    const { writableEnded, writableNeedDrain } = this.response
    if (!writableEnded && !writableNeedDrain) return
    if (this.#isStuck) this.response.destroy()
    this.#isStuck = true
  }

  fail(problem: Problem): void {
    if (!this.response.writableEnded) this.response.end(formatEvent('error', problem))
  }

  /** Ends the stream because the server stops. The client resumes at another server. */
  end(): void {
    this.progress()
    this.response.end()
  }
}

const compacted = ({ first }: ChangeBuffer) => ({
  error: 'compacted',
  message: `changes before index ${first} are no longer kept: read the keys again`,
  first,
})

const formatEvent = (event: string, data: object): string =>
  `event: ${event}\ndata: ${JSON.stringify(data)}\n\n`

/**
 * Several keys can expire with one index. Until the last of them, the id is one lower, so that a
 * client that resumes gets all of them again.
 */
const resumeId = (change: Change): Index =>
  change.type === 'delete' && change.more ? change.version - 1 : change.version

function formatChange(change: Change): string {
  const { type, key, version } = change
  const data = { type, key, version, ...detailsOf(change) }
  return `id: ${resumeId(change)}\ndata: ${JSON.stringify(data)}\n\n`
}

function detailsOf(change: Change): object {
  if (change.type === 'delete') return change.expired ? { expired: true } : {}
  const { value, ttl } = change
  return { ...encodeValue(value), ...(ttl !== undefined && { ttl: ttl / 1000 }) }
}
