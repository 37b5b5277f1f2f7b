import {
  catchError,
  concatMap,
  EMPTY,
  endWith,
  filter,
  from,
  ignoreElements,
  of,
  repeat,
  share,
  takeUntil,
  takeWhile,
  timer,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import type { Command, Result } from '../protocol.ts'

/** Changes nothing, in any version. Its result names the rules, and it makes the servers switch if they can. */
export const PROBE: Command<'release'> = {
  type: 'release',
  session: { id: '-', label: '-', timeout: 1000 },
  fences: [],
}

/** Milliseconds before each of the first probes: the servers of a new cluster must hear each other first. */
const FIRST_DELAYS = [0, 0, 0, 10, 30, 100]
const LATER_DELAY = 250

export const untilUpgraded = (
  probes: Observable<Result>,
  end$: Observable<unknown>,
  wanted: number,
): Observable<unknown> =>
  probes.pipe(
    takeWhile(({ rules = 0 }) => rules < wanted),
    ignoreElements(),
    takeUntil(end$),
    endWith(true),
  )

/** Emits when a new cluster has had its chance to switch, so that the first job already gets today's rules. */
export const firstProbes = (
  probe: Observable<Result>,
  ms: number,
  scheduler: SchedulerLike,
  /** The time runs out only once the machine takes commands of coordination. */
  hasBegun: () => boolean,
  wanted: number,
): Observable<unknown> =>
  untilUpgraded(
    from(FIRST_DELAYS).pipe(
      concatMap((delay) =>
        (delay === 0 ? of(0) : timer(delay, scheduler)).pipe(concatMap(() => probe)),
      ),
      // The caller's own command will meet the same error.
      catchError(() => EMPTY),
    ),
    timer(ms, LATER_DELAY, scheduler).pipe(filter(hasBegun)),
    wanted,
  ).pipe(share())

export const laterProbes = (
  probe: Observable<Result>,
  scheduler: SchedulerLike,
): Observable<Result> => probe.pipe(repeat({ delay: () => timer(LATER_DELAY, scheduler) }))

/** Servers switch to requested rules right after the first probe. Calls share these probes, and so keep their order. */
export const quickProbes = (
  probe: Observable<Result>,
  scheduler: SchedulerLike,
): Observable<Result> =>
  probe.pipe(
    repeat({ delay: (count) => timer(FIRST_DELAYS[count] ?? LATER_DELAY, scheduler) }),
    share(),
  )
