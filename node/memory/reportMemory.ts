import {
  combineLatest,
  distinctUntilChanged,
  EMPTY,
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

/** With more room than this, the commands that are under way cannot fill a server. */
const isTight = ({ room, limit }: Reading): boolean => room < Math.max(32 * 2 ** 20, limit / 10)

function roomOf(reading: Reading | undefined, isReported: boolean): OwnRoom {
  const shortage = reading?.isFull ? reading.kind : isReported ? 'reported' : undefined
  if (reading !== undefined && isTight(reading))
    return { free: Math.max(0, reading.room), applied: reading.applied, shortage }
  return shortage === undefined ? PLENTY : { ...PLENTY, shortage }
}

/** The events by which the other servers learn how full this one is. A server with plenty of room has none. */
export const reportRoom = (
  reading$: Observable<Reading> = EMPTY,
  isFull$: Observable<boolean>,
  scheduler: SchedulerLike,
): Observable<Event> =>
  combineLatest([reading$.pipe(startWith(undefined)), isFull$]).pipe(
    map(([reading, isFull]) => roomOf(reading, isFull)),
    skipWhile((room) => room === PLENTY),
    distinctUntilChanged((a, b) => a.shortage === b.shortage && a.applied === b.applied),
    switchMap((room) =>
      (room === PLENTY ? of(0) : interval(ROOM_LIFETIME / 4, scheduler).pipe(startWith(0))).pipe(
        map((): Event => ({ type: 'room', room, at: scheduler.now() })),
      ),
    ),
  )

/** Reports when a server's memory becomes high or full, and when that ends. `largest` says what takes it. */
export function withNotices(
  notices: Pick<Notices, 'report'>,
  largest: (reading: Reading) => string,
  own?: Pick<OwnLimit, 'warning'>,
): MonoTypeOperatorFunction<Reading> {
  let [wasHigh, wasFull] = [false, false]
  return tap((reading) => {
    // The store reports by itself that it is full.
    const [isHigh, isFull] = [reading.isHigh, reading.isFull && own === undefined]
    if (isHigh && !wasHigh) {
      const clause = largest(reading)
      notices.report('memory-high', own?.warning(clause) ?? highMessage(reading, clause))
    }
    if (isFull && !wasFull) notices.report('memory-full', fullMessage(reading, largest(reading)))
    if (wasFull && !isFull) notices.report('memory-freed', freedMessage(reading))
    if (wasHigh && !isHigh) notices.report('memory-normal', freedMessage(reading))
    ;[wasHigh, wasFull] = [isHigh, isFull]
  })
}
