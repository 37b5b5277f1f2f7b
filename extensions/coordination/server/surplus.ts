import {
  concatMap,
  distinctUntilChanged,
  EMPTY,
  exhaustMap,
  expand,
  map,
  mergeAll,
  of,
  reduce,
  switchMap,
  tap,
  timer,
  type Observable,
} from 'rxjs'
import type { Status } from 'rxraft'
import type { Portion } from '../protocol.ts'
import { ignoreError, readLocal, submitTo, type CoordinationNode } from './node.ts'

/** Milliseconds between two removals, in which a full server can notice that it has space again. */
const INTERVAL = 1000

/** While this server leads and any server is full, removes the oldest done jobs. */
export const removeSurplus = (node: CoordinationNode): Observable<unknown> =>
  ignoreError(node.leader$).pipe(
    switchMap((leader) => (leader?.id === node.id ? fullness(node) : of(false))),
    distinctUntilChanged(),
    switchMap((isFull) => (isFull ? timer(0, INTERVAL, node.scheduler) : EMPTY)),
    exhaustMap(() => ignoreError(removeOnce(node))),
  )

/** Emits only changes, because each step has a new status. */
export const fullness = ({ status$ }: CoordinationNode): Observable<boolean> =>
  ignoreError(
    status$?.pipe(
      distinctUntilChanged((a, b) => isAnyFull(a) === isAnyFull(b)),
      map(isAnyFull),
    ),
  )

const isAnyFull = ({ full }: Status): boolean => full.length > 0

function removeOnce(node: CoordinationNode): Observable<unknown> {
  const remove = (jobs: { name: string; upTo: number }): Observable<Portion> =>
    submitTo(node, { type: 'removeAll', state: 'done', ...jobs }).pipe(
      map(({ value }) => value as Portion),
    )
  return readLocal(node, 'surplus').pipe(
    mergeAll(),
    concatMap((jobs) =>
      remove(jobs).pipe(expand(({ hasMore }) => (hasMore ? remove(jobs) : EMPTY))),
    ),
    reduce((sum, { count }) => sum + count, 0),
    tap((count) => {
      const message = `a server is at its limit, so the cluster removes its oldest done jobs: lower keep or keepBytes of the workers, or raise the limit`
      if (count > 0) node.tools.report('done-jobs-removed', message)
    }),
  )
}
