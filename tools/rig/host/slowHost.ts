import { availableParallelism } from 'node:os'
import { concat, NEVER, repeat, takeUntil, timer, using, type Observable } from 'rxjs'
import { SHOW_ERRORS, startNode } from '../child.ts'
import { slowDisk } from '../slowDisk.ts'
import { pauseDescendants } from './pauses.ts'
import { script } from './script.ts'

/** So many threads want each core. */
const THREADS_PER_CORE = 3

/** Each sync takes so much longer. */
const SYNC_MS = 10

/** Longer than the default timeout of a call, and than each limit after which a node warns. */
const PAUSE_MS = 6_000

/** The syncs that begin in this time take `PAUSE_MS`. */
const STALL_MS = 200

const FIRST_PAUSE_AFTER_MS = 5_000
const CALM_MS = 45_000

export interface SlowHost {
  /** A process with these variables has the slow disk. */
  readonly env: NodeJS.ProcessEnv
  stop(): Promise<unknown>
}

/** Does something for a time, and then undoes it. */
const during = (ms: number, begin: () => () => void): Observable<never> =>
  using(
    () => ({ unsubscribe: begin() }),
    () => NEVER.pipe(takeUntil(timer(ms))),
  )

/** Starves the descendants of this process, pauses them, and slows down their disk. Needs Linux and a C compiler. */
export function startSlowHost(directory: string): SlowHost {
  const disk = slowDisk(directory)
  disk.delay(SYNC_MS)
  const stallDisk = () => {
    disk.delay(PAUSE_MS)
    return () => disk.delay(SYNC_MS)
  }
  const troubles$ = concat(
    during(PAUSE_MS, pauseDescendants),
    timer(CALM_MS),
    during(STALL_MS, stallDisk),
    timer(CALM_MS),
  )
  const troubles = concat(timer(FIRST_PAUSE_AFTER_MS), troubles$.pipe(repeat())).subscribe()
  const [program, threads] = [script('busy', directory), THREADS_PER_CORE * availableParallelism()]
  const busy = Array.from({ length: threads - 1 }, () =>
    startNode([program, String(threads - 1)], SHOW_ERRORS),
  )
  return {
    env: disk.env,
    stop() {
      troubles.unsubscribe()
      return Promise.all(busy.map((child) => child.end()))
    },
  }
}
