import {
  catchError,
  EMPTY,
  endWith,
  filter,
  ignoreElements,
  merge,
  share,
  switchMap,
  takeUntil,
  tap,
  type Observable,
} from 'rxjs'
import { ConfigError } from 'rxraft'
import type { LogEvent, WatchSource } from 'rxraft/client/server'
import * as check from '../checks.ts'
import { Observers } from '../observers.ts'
import { isForPart, PART, type Clock, type Result, type Topic } from '../protocol.ts'
import type { CoordinationNode } from './node.ts'
import { Timekeeper } from './timekeeper.ts'

/** Changes that wait for a slow client, at most. After more, the client reads the state again. */
const MAX_BUFFERED = 1024

export const topicKey = ({ type, name }: Topic): string => `${type}:${name}`

/** Follows the commits of a node until it stops: keeps the time, and notifies observers of topics. */
class Server {
  /** Emits when the node stops, and errors when it fails. */
  readonly stopped$: Observable<unknown>
  readonly #observers = new Observers<string, unknown>()

  constructor(node: CoordinationNode) {
    const timekeeper = new Timekeeper(node)
    // `stopped$` reports a failure of the node.
    const ignoreError = <T>(source: Observable<T>) => source.pipe(catchError(() => EMPTY))
    const leader$ = ignoreError(node.leader$)
    const restored$ = ignoreError(node.restored$)
    const clock$ = node.query([PART, { type: 'clock' }], {
      consistency: 'stale',
      timeout: Infinity,
    })
    this.stopped$ = node.leader$.pipe(ignoreElements(), endWith(true), share())
    leader$.pipe(endWith(undefined)).subscribe((leader) => timekeeper.onLeader(leader))
    merge(leader$.pipe(filter(Boolean)), restored$)
      .pipe(switchMap(() => ignoreError(clock$)))
      .subscribe((clock) => timekeeper.onClock(clock as Clock))
    restored$.subscribe(() => this.#observers.notifyAll(null))
    ignoreError(node.commits$).subscribe((commit) => {
      if (!commit.ok || !isForPart(commit.command)) return
      const { clock, changes = [] } = commit.result as Result
      if (clock !== undefined) timekeeper.onClock(clock)
      for (const change of changes) this.#observers.notify(topicKey(change), change.detail)
    })
  }

  /** Emits the detail of each change, and `null` if a snapshot may have hidden some. */
  changes(topic: Topic): Observable<unknown> {
    return this.#observers.of(topicKey(topic)).pipe(takeUntil(this.stopped$))
  }
}

const servers = new WeakMap<CoordinationNode, Server>()

export function serverOf(node: CoordinationNode): Server {
  if (!servers.has(node)) servers.set(node, new Server(node))
  return servers.get(node)!
}

export interface CoordinationServer {
  /** The option `watch` of `serveClients` and `serveWebSockets`. Throws `ConfigError` for other topics. */
  readonly watch: (what: unknown) => WatchSource<unknown> & { readonly from: number }
}

/**
 * Lets clients coordinate through this server. Call it on every server. It keeps the log's time until the node stops,
 * and proposes nothing while no timer runs.
 *
 * ```ts
 * serveClients(node, { cluster: 'shop', listen, ...serveCoordination(node) }).subscribe()
 * ```
 */
export function serveCoordination(node: CoordinationNode): CoordinationServer {
  const server = serverOf(node)
  return {
    watch(what) {
      if (!isForPart(what)) throw new ConfigError('topic', what, `['${PART}', { type, name }]`)
      check.topic(what[1], 'topic')
      return { from: 1, ...sourceOf(server.changes(what[1] as Topic)) }
    },
  }
}

/** Keeps no history: each connection begins with `null`, and its indexes only count the events. */
function sourceOf(changes: Observable<unknown>): WatchSource<unknown> {
  let buffered: unknown[] = [null]
  return {
    grown$: changes.pipe(
      tap((detail) => {
        if (buffered.push(detail) > MAX_BUFFERED) buffered = [null]
      }),
    ),
    read(from) {
      const items = buffered
        .splice(0, 16)
        .map((item, i): LogEvent<unknown> => ({ index: from + i, item }))
      return { items, next: from + items.length }
    },
  }
}
