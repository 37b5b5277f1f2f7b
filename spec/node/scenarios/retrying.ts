import {
  catchError,
  concatMap,
  defer,
  EMPTY,
  last,
  map,
  of,
  retry,
  switchMap,
  takeUntil,
  throwError,
  timer,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { Stopped } from '../../../lib/protocol/errors.ts'
import type { ProposalProgress, RaftNode } from '../../../lib/types/node.ts'
import { QUIET_MS, FAULTY_MS, faultyCluster } from '../../support/faulty/faultyCluster.ts'

type Words = readonly string[]
type Notebook = RaftNode<string, number, 'all', Words>

/** Appends words to a list. The result of a command is the position of its word. */
const notebook = {
  initial: [] as Words,
  apply: (words: Words, word: string) => [[...words, word], words.length + 1] as const,
  query: (words: Words, _: 'all') => words,
}

export interface Retrying {
  /** The result of each word; `undefined` if its server stopped. */
  readonly answers: ReadonlyMap<string, number | undefined>
  /** The words that each server has at the end. */
  readonly written: readonly Words[]
  /** How often servers restored a snapshot from the leader. */
  readonly installs: number
}

/**
 * Runs clients that retry each word until they get a result, while servers crash, restart, are cut off and
 * take snapshots all the time. Some clients have a session of their own and use any server. The others use
 * the session of one server.
 */
export function retrying(seed: number, { forward = false } = {}): Retrying {
  const ids = ['a', 'b', 'c']
  const faulty = faultyCluster(
    seed,
    { ids, crashEvery: 110 },
    {
      machine: notebook,
      forward,
      snapshotEntries: 15,
      snapshotTailBytes: 0,
    },
  )
  const { servers, clock: scheduler } = faulty
  let installs = 0
  for (const id of ids) servers.watch(id, (node) => node.restored$).subscribe(() => installs++)
  const answers = new Map<string, number | undefined>()
  const pick = (): Notebook => servers.node(faulty.pick())
  const write: Write = (word, attempt, isHopeless = () => false) => {
    answers.set(word, undefined)
    answered(attempt, isHopeless, scheduler).subscribe((place) => answers.set(word, place))
  }
  byAnybody(pick, write, scheduler)
  byOneServer(pick, write, scheduler)
  let written: Words[] = []
  timer(FAULTY_MS + QUIET_MS - 1, scheduler)
    .pipe(
      concatMap(() => ids),
      concatMap((id) => servers.node(id).query('all', { consistency: 'stale' })),
    )
    .subscribe((words) => (written = [...written, words]))
  faulty.run()
  return { answers, written, installs }
}

type Write = (
  word: string,
  attempt: () => Observable<ProposalProgress<number>>,
  isHopeless?: (error: unknown) => boolean,
) => void

/** Writes words with a session of its own, each through any server. */
function byAnybody(pick: () => Notebook, write: Write, scheduler: SchedulerLike): void {
  const open = new Set<number>()
  const opened$ = timer(30, scheduler).pipe(
    switchMap(() => defer(() => pick().session())),
    again(scheduler),
  )
  const number$ = timer(0, 7, scheduler).pipe(takeUntil(timer(FAULTY_MS, scheduler)))
  opened$
    .pipe(switchMap((session) => number$.pipe(map((sequence) => ({ session, sequence })))))
    .subscribe(({ session, sequence }) => {
      open.add(sequence)
      const lowest = Math.min(...open)
      const request = { session, sequence, lowest }
      write(`any ${sequence}`, () =>
        pick()
          .propose(`any ${sequence}`, { request, timeout: 40 })
          .pipe(
            map((progress) => {
              if (progress.type === 'applied') open.delete(sequence)
              return progress
            }),
          ),
      )
    })
}

/** Writes each word through a single run of one server, with retries. */
function byOneServer(pick: () => Notebook, write: Write, scheduler: SchedulerLike): void {
  timer(30, 7, scheduler)
    .pipe(takeUntil(timer(FAULTY_MS, scheduler)))
    .subscribe((i) => {
      const proposal$ = pick().propose(`one ${i}`, { timeout: 40 })
      // A stopped server never responds.
      write(
        `one ${i}`,
        () => proposal$,
        (error) => error instanceof Stopped,
      )
    })
}

/** Retries until there is a result. */
const answered = (
  attempt: () => Observable<ProposalProgress<number>>,
  isHopeless: (error: unknown) => boolean,
  scheduler: SchedulerLike,
): Observable<number> =>
  defer(attempt).pipe(
    last(),
    concatMap((end) => {
      if (end.type === 'applied') return of(end.result)
      return throwError(() => (end.type === 'abandoned' ? end.reason : new Error(end.type)))
    }),
    again(scheduler, isHopeless),
    catchError(() => EMPTY),
    takeUntil(timer(FAULTY_MS + QUIET_MS - 2, scheduler)),
  )

/** Retries after a short delay, as long as another server may respond. */
const again = <T>(scheduler: SchedulerLike, isHopeless = (_: unknown): boolean => false) =>
  retry<T>({
    delay: (error: unknown) => (isHopeless(error) ? throwError(() => error) : timer(5, scheduler)),
  })
