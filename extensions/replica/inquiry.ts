import {
  catchError,
  connect,
  defer,
  distinctUntilChanged,
  EMPTY,
  filter,
  map,
  merge,
  mergeMap,
  repeat,
  scan,
  startWith,
  take,
  takeLast,
  takeUntil,
  takeWhile,
  tap,
  timer,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { peerAddress } from './addresses.ts'
import type { World } from './loop.ts'
import { inquiryOf, lackOfQuorum } from './rules/damage.ts'
import type { Profile } from './rules/profile.ts'
import { MAX_ADDRESSES, periodFor } from './rules/survey.ts'

/** Enough for an election, and shorter than supervisors wait for a start or a stop. */
export const INQUIRY_MS = 10_000

/**
 * Asks the listed replicas in rounds whether they can do without this one. Emits each new reason why not. Emits
 * `undefined` and completes once they can. Otherwise it completes after 10 s.
 */
export function inquire(
  { lookups$, probe }: Pick<World, 'lookups$' | 'probe'>,
  identity: string,
  incarnation: string,
  scheduler: SchedulerLike,
): Observable<string | undefined> {
  const inquiry = inquiryOf(identity, incarnation)
  return defer(() => {
    // Partial lookups add up.
    const addresses = new Set<string>()
    const ask = (address: string): Observable<Profile> =>
      probe(address, inquiry).pipe(
        map(({ profile }) => profile),
        tap(({ leaderAddress }) => leaderAddress && addresses.add(peerAddress(leaderAddress))),
        catchError(() => EMPTY),
      )
    // Only the replies of one round count together. A silent address does not delay a proof.
    const round$ = defer(() => merge(...[...addresses].slice(-MAX_ADDRESSES).map(ask))).pipe(
      scan((replies: readonly Profile[], reply) => [...replies, reply], []),
      startWith([]),
      map((replies) => lackOfQuorum(inquiry, replies)),
      takeWhile((lack) => lack !== undefined, true),
      takeLast(1),
    )
    const rounds$ = round$.pipe(
      repeat({ delay: () => timer(periodFor(addresses.size, true), scheduler) }),
    )
    return lookups$.pipe(
      tap((event) => event.type === 'listed' && event.addresses.forEach((it) => addresses.add(it))),
      connect((events$) =>
        merge(
          events$.pipe(
            filter((event) => event.type === 'lookupFailed'),
            filter(() => addresses.size === 0),
            map(({ failure }) => `the lookup of \`discover\` fails: ${failure}`),
          ),
          events$.pipe(
            filter(({ type }) => type === 'listed'),
            take(1),
            mergeMap(() => rounds$),
          ),
        ),
      ),
      distinctUntilChanged(),
      takeWhile((lack) => lack !== undefined, true),
      takeUntil(timer(INQUIRY_MS, scheduler)),
    )
  })
}
