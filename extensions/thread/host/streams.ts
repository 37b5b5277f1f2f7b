import {
  audit,
  catchError,
  defer,
  EMPTY,
  filter,
  interval,
  map,
  merge,
  Observable,
  of,
  share,
  tap,
} from 'rxjs'
import { pipeUnwatched } from '../../../lib/boundary/unwatched.ts'
import { FOR_CLIENT } from '../../../lib/support/clientMemory.ts'
import { ALL_PARTS, ownerTest, type PartName } from '../../../lib/support/hiddenParts.ts'
import type { BackupOptions } from '../../../lib/types/node.ts'
import type { ConsumeOptions, FollowOptions } from '../../../lib/types/streams.ts'
import { asReader, asRemote, type CommitBatch } from '../../../node/streams/feed.ts'
import type { Callee } from '../link/callee.ts'
import { briefOf, type Recode } from '../link/shapes.ts'
import { Encoded } from '../link/values/crossing.ts'
import { pack } from '../link/values/packed.ts'
import { RULES } from '../link/values/parts.ts'
import { abortable, type AnyReplica } from './calls.ts'
import type { Offer, Turns } from './turns.ts'

/** How often a view that holds back a value looks whether the application has the one before. */
const POLL_MS = 5

/** A page of the log is smaller, but its results have no such limit. */
const BATCH_BYTES = 2 ** 20

/** The members whose streams need more than a copy of each value. */
export function streamsOf(node: AnyReplica, callee: Callee, turns: Turns, recode: Recode) {
  const poll$ = interval(POLL_MS, node.scheduler).pipe(share())
  const offerOf = ({ commits, ...batch }: CommitBatch<object>): Offer => ({
    ...batch,
    packed: pack(commits, recode, BATCH_BYTES),
  })
  return {
    commits$: node.commits$.pipe(map((commit) => briefOf(recode(commit)))),
    status$: node.status$.pipe(changedFields),
    history: (from: number, limit?: number) => node.history(from, limit).map(recode),

    /** Only the latest result waits for a blocked application. */
    liveQuery: (query: unknown, isForClient: boolean) =>
      defer(() => {
        let sent = 0
        const isReceived = (): boolean => callee.received >= sent
        const room$ = merge(poll$.pipe(filter(isReceived)), node.tools.ending$)
        return node.liveQuery(query, (isForClient ? FOR_CLIENT : undefined) as never).pipe(
          map((result) => new Encoded(result, RULES.ofQuery)),
          audit(() => (isReceived() ? of(true) : room$)),
          tap(() => (sent = callee.sent + 1)),
        )
      }),

    read: (options: FollowOptions) =>
      turns.paced((send) => node.follow(options).run(asReader((event) => send(recode(event))))),

    follow: (options: FollowOptions) =>
      turns.handled<object | null>((handle) =>
        node
          .follow(options)
          .run(asRemote((event) => handle(recode(event))))
          // The application still has the event.
          .pipe(map(() => null)),
      ),

    consume: (name: string, options: ConsumeOptions, isWatched: boolean, part?: PartName) =>
      turns.handled<object>((handle) => {
        const own = part ? { ...options, [ALL_PARTS]: ownerTest(part) } : options
        const handled$ = node.consume(
          name,
          asRemote((commit: object, batch?: CommitBatch<object>) =>
            handle(recode(commit), batch && offerOf(batch)),
          ),
          own,
        )
        return (isWatched ? handled$ : asUnwatched(handled$)).pipe(map(recode))
      }),

    backup: (options: BackupOptions) =>
      turns.paced((send) =>
        abortable(async (signal) => {
          for await (const chunk of node.backup({ ...options, signal })) await send(chunk)
        }),
      ),
  }
}

type Fields = Record<string, unknown>

/** Most steps change few fields of the status, and a heartbeat none. */
const changedFields = (status$: Observable<object>): Observable<Fields> =>
  defer(() => {
    let last: Fields = {}
    return (status$ as Observable<Fields>).pipe(
      map((status) => {
        let changes: Fields | undefined
        for (const key in status)
          if (status[key] !== last[key] || !(key in last)) (changes ??= {})[key] = status[key]
        for (const key in last) if (!(key in status)) (changes ??= {})[key] = undefined
        last = status
        return changes
      }),
      filter((changes) => changes !== undefined),
    )
  })

/** Waits where a consumer that takes errors gets `ConsumerBehind`, and passes all other errors on. */
const asUnwatched = <T>(handled$: Observable<T>): Observable<T> =>
  new Observable((subscriber) =>
    pipeUnwatched(
      handled$,
      catchError((error: unknown) => (subscriber.error(error), EMPTY)),
    ).subscribe({ next: (it) => subscriber.next(it), complete: () => subscriber.complete() }),
  )
