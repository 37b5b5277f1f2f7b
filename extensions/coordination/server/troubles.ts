import {
  concat,
  defer,
  EMPTY,
  groupBy,
  map,
  mergeMap,
  of,
  takeUntil,
  tap,
  throttleTime,
  type Observable,
  type OperatorFunction,
  type SchedulerLike,
} from 'rxjs'
import type { Trouble } from '../protocol.ts'

/** Milliseconds between two notices of one kind. */
const INTERVAL = 60_000
const MAX_NAMED = 3

type Line = readonly [code: string, message: string]

/** Emits the first trouble of a kind at once, and sums up further ones once a minute, and at the end. */
export const describeTroubles =
  (scheduler: SchedulerLike, end$: Observable<unknown>): OperatorFunction<Trouble, Line> =>
  (troubles) =>
    troubles.pipe(
      groupBy(({ kind }) => kind),
      mergeMap((ofKind) => {
        const counts = new Map<string, number>()
        let held: Trouble | undefined
        const limited$ = ofKind.pipe(
          tap(({ queue, count }) => counts.set(queue, (counts.get(queue) ?? 0) + count)),
          tap((trouble) => (held = trouble)),
          throttleTime(INTERVAL, scheduler, { leading: true, trailing: true }),
          takeUntil(end$),
        )
        const held$ = defer(() => (held === undefined ? EMPTY : of(held)))
        return concat(limited$, held$).pipe(
          map((latest) => lineOf(latest, counts)),
          tap(() => ((held = undefined), counts.clear())),
        )
      }),
    )

function lineOf({ kind, queue, id, detail }: Trouble, counts: ReadonlyMap<string, number>): Line {
  const job = `job ${id} of the queue ${JSON.stringify(queue)}`
  const [code, one, many] =
    kind === 'failed'
      ? [
          'job-failed',
          `${job} failed for good. Its field \`error\` says why`,
          'jobs failed for good',
        ]
      : [
          'job-lost',
          `${job} lost its worker ${detail}, which died or fell silent`,
          'attempts lost their workers',
        ]
  const largest = [...counts].sort(([, a], [, b]) => b - a)
  const total = largest.reduce((sum, [, count]) => sum + count, 0)
  if (total === 1) return [code, one]
  const places = largest
    .slice(0, MAX_NAMED)
    .map(([name, count]) => `${count} in ${JSON.stringify(name)}`)
  if (largest.length > MAX_NAMED) places.push('more in other queues')
  return [code, `${total} ${many} (${places.join(', ')}). The latest: ${one}`]
}
