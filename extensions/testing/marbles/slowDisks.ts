import { asyncScheduler, concatMap, map, of, pipe, startWith, timer, withLatestFrom } from 'rxjs'
import type { SchedulerLike } from 'rxjs'
import { memory } from '../../../adapters/storage/memory.ts'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { DiskRequest } from '../../../lib/protocol/storage.ts'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import { drawnBy, drawnMarbles } from './drawings.ts'
import { syntaxError, type MarbleFrame } from './marbleParser.ts'
import { play } from './network.ts'
import { testSchedulerClock } from './testSchedulerClock.ts'

/**
 * Draws slow disks in memory, for the `storage` of a cluster.
 *
 * ```
 * slowDisks   ---c-----(ab)----h---     first the disk of c is slow, then those of a and b, then none
 * ```
 *
 * A slow disk takes `ms` for each request, and keeps their order. A crash loses the requests that wait. Each
 * character or group replaces the previous one. Time passes as in {@link network}.
 *
 * Throws `ConfigError` for an invalid diagram or time.
 */
export function slowDisks(
  picture: string,
  ms: Millis,
  scheduler: SchedulerLike = testSchedulerClock() ?? asyncScheduler,
): (id: NodeId) => Storage {
  if (!(ms >= 0)) throw new ConfigError('ms', ms, 'milliseconds, 0 or more')
  const slow$ = play('slowDisks', picture, (frame) => parseServers(picture, frame), scheduler)
  const release = ({ request, due }: { request: DiskRequest; due: Millis }) => {
    const left = due - scheduler.now()
    return left > 0 ? timer(left, scheduler).pipe(map(() => request)) : of(request)
  }
  const storageOf = (id: NodeId): Storage =>
    pipe(
      withLatestFrom(slow$.pipe(startWith<readonly NodeId[]>([]))),
      map(([request, slow]: [DiskRequest, readonly NodeId[]]) => ({
        request,
        due: scheduler.now() + (slow.includes(id) ? ms : 0),
      })),
      concatMap(release),
      memory(),
    )
  drawnBy.set(storageOf, 'slowDisks')
  drawnMarbles.set(storageOf, drawnMarbles.get(slow$)!)
  return storageOf
}

function parseServers(picture: string, { text, positions }: MarbleFrame): readonly NodeId[] {
  if (text === 'h') return []
  const bad = text.search(/[^\w()]/)
  if (bad < 0) return [...text.replace(/[()]/g, '')]
  const expected = 'one of -, a server, a group such as (ab), h, a time between spaces such as 10ms'
  throw syntaxError('slowDisks', picture, positions[bad]! - 1, expected)
}
