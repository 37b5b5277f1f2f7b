// What `rxraft/archive` reads of a node. The log is its buffer, so a node without an archive does no work for it.
import { defer, filter, first, interval, map, of, share, switchMap, type Observable } from 'rxjs'
import { threadOf } from '../../lib/boundary/thread.ts'
import type { EngineSettings } from '../../lib/options/settings.ts'
import { lastIndexOf, type Batch } from '../../lib/protocol/batch.ts'
import { batchesAfter, bytesAfter, read } from '../../lib/protocol/log.ts'
import { BATCH_BYTES } from '../../lib/protocol/snapshots/threshold.ts'
import { lastWhere } from '../../lib/protocol/support/lastWhere.ts'
import type { Index, Millis } from '../../lib/protocol/types.ts'
import type { Dispatcher } from '../calls/dispatcher.ts'
import type { Digest, MachineDriver } from '../machines/driver.ts'

/** The entries up to `index` were applied by `time`, in ms since 1970. `isLate`: perhaps long before, as ahead of a restart. */
export type TimeMark = readonly [index: Index, time: Millis, isLate?: true]

/** Consecutive applied entries. */
export interface Entries {
  readonly batches: readonly Batch[]
  readonly failed: readonly Index[]
  /** Ascending. The last one covers the last entry. */
  readonly marks: readonly TimeMark[]
}

/** Its calls are Observables, because they may cross to a thread. */
export interface LogTap {
  /** Notes when entries are applied, while it is subscribed to. Emits for about each mebibyte of them. */
  watch(): Observable<true>
  /** Emits a digest once its entry is applied, or `null` at once if no entry follows `after`. */
  head(after: Index): Observable<Digest | null>
  /** Emits at least one batch of applied entries, or `null` if the log no longer has the first. */
  read(from: Index, to: Index, maxBytes: number): Observable<Entries | null>
}

/** The tools have this key, because each wrapper of a node keeps them. */
export const LOG_TAP = /* @__PURE__ */ Symbol.for('rxraft.logTap')

const MARK_MS = 100
/** A fraction of what the log keeps after a snapshot. */
const BULK_BYTES = 2 ** 20

export function createLogTap(
  dispatcher: Pick<Dispatcher<never, never>, 'state' | 'state$' | 'diverged' | 'isStarted'>,
  driver: Pick<MachineDriver<never, unknown>, 'facts' | 'digest'>,
  { scheduler, now }: Pick<EngineSettings, 'scheduler' | 'now'>,
): LogTap {
  const marks: TimeMark[] = []
  let unwatched: Index = 0
  const firstFrom = (index: Index): number =>
    lastWhere(marks.length, (i) => marks[i]![0] < index) + 1
  function mark(): void {
    const { appliedIndex, lastReplayed, log } = dispatcher.state
    const last = marks.at(-1)?.[0] ?? 0
    if (appliedIndex <= last) return
    const [time, late] = [
      Math.floor(now()),
      Math.min(appliedIndex, Math.max(lastReplayed, unwatched)),
    ]
    if (late > last) marks.push([late, time, true])
    if (appliedIndex > late) marks.push([appliedIndex, time])
    marks.splice(0, firstFrom(Math.min(appliedIndex, log.base.index)))
  }
  let announced: Index = 0
  function isBulk(): boolean {
    const { appliedIndex, log } = dispatcher.state
    const size = bytesAfter(log, announced) + BATCH_BYTES * batchesAfter(log, announced)
    if (size >= BULK_BYTES) announced = appliedIndex
    return size >= BULK_BYTES
  }
  const watch$ = defer(() => {
    if (dispatcher.isStarted) unwatched = dispatcher.state.appliedIndex
    return interval(MARK_MS, scheduler)
  }).pipe(
    filter(() => dispatcher.isStarted && (mark(), isBulk())),
    map(() => true as const),
    share(),
  )
  const applied = (digest: Digest): Observable<Digest> =>
    dispatcher.state$.pipe(
      first(({ appliedIndex }) => appliedIndex >= digest.index),
      map(() => digest),
    )
  function entries(from: Index, to: Index, maxBytes: number): Entries | null {
    if (dispatcher.diverged !== undefined) throw dispatcher.diverged
    const { log } = dispatcher.state
    const { failed } = driver.facts()
    if (from <= Math.max(log.base.index, failed.base)) return null
    const batches = read(log, from, to, maxBytes)
    const last = lastIndexOf(batches.at(-1)!)
    mark()
    const own = marks.slice(firstFrom(from), firstFrom(last) + 1)
    return { batches, failed: failed.between(from, last), marks: own }
  }
  return {
    watch: () => watch$,
    head: (after) =>
      defer(() =>
        dispatcher.state.appliedIndex > after ? driver.digest().pipe(switchMap(applied)) : of(null),
      ),
    read: (...range) => defer(() => of(entries(...range))),
  }
}

/** Returns the tap of a node, or of the node behind a handle. */
export function logTapOf(node: { readonly tools: object }): LogTap {
  const thread = threadOf(node)
  if (thread === undefined) return (node.tools as { readonly [LOG_TAP]: LogTap })[LOG_TAP]
  return {
    watch: () => thread.stream('logTap.watch'),
    head: (after) => thread.stream('logTap.head', after),
    read: (...range) => thread.stream('logTap.read', ...range),
  }
}
