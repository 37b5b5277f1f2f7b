import {
  distinctUntilChanged,
  interval,
  map,
  of,
  skipWhile,
  startWith,
  switchMap,
  tap,
  type MonoTypeOperatorFunction,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import type { Event } from '../../lib/protocol/events.ts'
import { ROOM_LIFETIME } from '../../lib/protocol/additions/health/room.ts'
import type { Room } from '../../lib/protocol/types.ts'
import type { OwnLimit } from '../../lib/support/growth.ts'
import type { Notices } from '../notices/notices.ts'
import type { Reading } from './memoryWatch.ts'
import { freedMessage, fullMessage, highMessage } from './wording.ts'

type OwnRoom = Omit<Room, 'server'>

const PLENTY: OwnRoom = { free: Number.MAX_SAFE_INTEGER, applied: 0, shortage: undefined }

/** With more room than this and a tenth of its limit, the commands that are under way cannot fill a server. */
export const TIGHT_BYTES = 32 * 2 ** 20

/** What a server says about itself. `isReported` stands for the application's `full$`, which holds whoever has the memory. */
export function roomOf(
  reading: Reading | undefined,
  isReported: boolean,
  maxLog?: number,
): OwnRoom {
  const isOwn = reading?.isOwn === true && !isReported
  const isFull = reading?.isFull === true && !(reading.isOwn && isReported)
  const shortage = isFull ? reading.kind : isReported ? 'reported' : undefined
  if (reading !== undefined && reading.room < Math.max(TIGHT_BYTES, reading.limit / 10))
    return { free: Math.max(0, reading.room), applied: reading.applied, shortage, isOwn, maxLog }
  return shortage === undefined && maxLog === undefined
    ? PLENTY
    : { ...PLENTY, shortage, isOwn, maxLog }
}

const isSame = (a: OwnRoom, b: OwnRoom): boolean =>
  a.shortage === b.shortage &&
  a.applied === b.applied &&
  a.isOwn === b.isOwn &&
  (a.maxLog === undefined) === (b.maxLog === undefined) &&
  (a === PLENTY) === (b === PLENTY)

/** The events by which the other servers learn how full this one is. A server with plenty of room has none. */
export const reportRoom = (
  room$: Observable<OwnRoom>,
  scheduler: SchedulerLike,
): Observable<Event> =>
  room$.pipe(
    skipWhile((room) => room === PLENTY),
    distinctUntilChanged(isSame),
    switchMap((room) =>
      (room === PLENTY ? of(0) : interval(ROOM_LIFETIME / 4, scheduler).pipe(startWith(0))).pipe(
        map((): Event => ({ type: 'room', room, at: scheduler.now() })),
      ),
    ),
  )

/** Reports when a server's memory becomes high or full, and when that ends. `held` gives the bytes of the cluster's data. */
export function withNotices(
  notices: Pick<Notices, 'report'>,
  held: () => number | undefined,
  refuses: boolean,
  own?: Pick<OwnLimit, 'warning'>,
): MonoTypeOperatorFunction<Reading> {
  let [wasHigh, wasFull, wasOwn] = [false, false, false]
  return tap((reading) => {
    // The store reports by itself that it is full.
    const [isHigh, isFull] = [reading.isHigh, reading.isFull && own === undefined]
    if (isHigh && !wasHigh)
      notices.report('memory-high', own?.warning() ?? highMessage(reading, held()))
    if (isFull && (!wasFull || reading.isOwn !== wasOwn))
      notices.report('memory-full', fullMessage(reading, held(), refuses))
    if (wasFull && !isFull) notices.report('memory-freed', freedMessage(reading))
    if (wasHigh && !isHigh) notices.report('memory-normal', freedMessage(reading))
    ;[wasHigh, wasFull, wasOwn] = [isHigh, isFull, reading.isOwn]
  })
}
