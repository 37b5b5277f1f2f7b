// A long query of coordination takes several turns, for its clients and for the dashboard alike.

import {
  concatMap,
  EMPTY,
  expand,
  filter,
  map,
  takeWhile,
  timer,
  toArray,
  type Observable,
  type SchedulerLike,
} from 'rxjs'

interface Row {
  readonly name: string
}

type Lists = Readonly<Record<string, readonly Row[]>>

/** Every answer but the last. */
interface QueryStep {
  /** The fields that differ in the next query. */
  readonly rest: object
  /** Rows for the lists of the last answer. */
  readonly found?: Lists
}

const isStep = (answer: unknown): answer is QueryStep => 'rest' in Object(answer)

const byName = (a: Row, b: Row): number => Number(a.name > b.name) - Number(a.name < b.name)

function join(answers: unknown[]): unknown {
  const parts = answers.filter(isStep).flatMap(({ found }) => (found ? [found] : []))
  if (parts.length === 0) return answers.at(-1)
  const lists = Object.entries(answers.at(-1) as Lists).map(([list, last]) => {
    const rows = parts.flatMap((part) => part[list]!).concat(last)
    return [list, rows.sort(byName)] as const
  })
  return Object.fromEntries(lists)
}

/** Emits the whole answer. Other work gets its turn between two steps. */
export function askInSteps<const Q extends object, A>(
  query: Q,
  ask: (query: Q) => Observable<A>,
  scheduler: SchedulerLike,
): Observable<A> {
  const askWith = (rest?: object) => ask({ ...query, ...rest, inSteps: true })
  return askWith().pipe(
    expand((answer) =>
      isStep(answer) ? timer(0, scheduler).pipe(concatMap(() => askWith(answer.rest))) : EMPTY,
    ),
    takeWhile((answer): boolean => isStep(answer), true),
    toArray(),
    filter((answers) => answers.length > 0 && !isStep(answers.at(-1))),
    map((answers) => join(answers) as A),
  )
}
