import { catchError, EMPTY, map, take, tap, timer } from 'rxjs'
import { propose } from '../../../operators/propose.ts'
import { QUIET_MS, FAULTY_MS, faultyCluster } from '../../support/faulty/faultyCluster.ts'

/** The values of a stream are numbered from 0. */
export interface Value {
  readonly stream: string
  readonly number: number
}

export interface Streaming {
  /** The values that each server has applied at the end, in the order of the log. */
  readonly logs: readonly (readonly Value[])[]
  /** Number of results of each stream. */
  readonly results: ReadonlyMap<string, number>
  /** Number of values of each stream whose server did not stop. */
  readonly whole: ReadonlyMap<string, number>
  /** Errors of streams, by name. */
  readonly errors: readonly string[]
  /** How often servers restored a snapshot from the leader. */
  readonly installs: number
}

type Log = readonly Value[]

/** Milliseconds between two values of the first and the second stream. */
const PACES = [5, 11]

/**
 * Proposes two streams to each server after every start. Meanwhile servers crash, restart, are cut off,
 * take snapshots all the time, and have low limits.
 */
export function streaming(seed: number): Streaming {
  const ids = ['a', 'b', 'c']
  const faulty = faultyCluster(
    seed,
    { ids, crashEvery: 110 },
    {
      machine: {
        initial: [] as Log,
        apply: (log: Log, value: Value) => [[...log, value], log.length] as const,
        query: (log: Log, _: 'all') => log,
      },
      forward: true,
      snapshotEntries: 15,
      snapshotTailBytes: 0,
      maxUncommittedBytes: 1024,
      maxAppendBytes: 1024,
    },
  )
  const { servers, clock: scheduler } = faulty
  const results = new Map<string, number>()
  const whole = new Map<string, number>()
  const errors: string[] = []
  const valuesOf = (stream: string, pace: number) =>
    timer(1, pace, scheduler).pipe(
      take(Math.max(1, Math.floor((FAULTY_MS - scheduler.now()) / pace))),
      tap((number) => whole.set(stream, number + 1)),
      map((number): Value => ({ stream, number })),
    )
  let installs = 0
  let streams = 0
  for (const id of ids) {
    servers.watch(id, (node) => node.restored$).subscribe(() => installs++)
    for (const pace of PACES) {
      const proposed$ = servers.watch(id, (node) => {
        const stream = `${id}${streams++}`
        return valuesOf(stream, pace).pipe(
          propose(node),
          tap(() => results.set(stream, (results.get(stream) ?? 0) + 1)),
          catchError((error: unknown) => {
            errors.push((error as Error).name)
            whole.delete(stream)
            return EMPTY
          }),
        )
      })
      proposed$.subscribe()
    }
  }
  const logs: Log[] = []
  const readAll = (): void => {
    for (const id of ids) {
      servers
        .node(id)
        .query('all', { consistency: 'stale' })
        .subscribe((log) => logs.push(log))
    }
  }
  scheduler.schedule(readAll, FAULTY_MS + QUIET_MS - 1)
  faulty.run()
  return { logs, results, whole, errors, installs }
}
