import { defaultIfEmpty, defer, map, of, share, tap, type Observable } from 'rxjs'
import { MAX_SKEW } from '../protocol.ts'

/** Milliseconds for which a wall clock stays outvoted, before the servers are asked again. */
const OUTVOTED_FOR = 60_000

interface Sources {
  readonly wall: () => number
  readonly monotonic: () => number
  /** Emits the time of a majority of the servers, or nothing. */
  readonly majority$: Observable<number>
  readonly warn: (message: string) => void
}

/** The time of schedules: the wall clock of this process, unless a majority of the servers outvotes it. */
export class CheckedClock {
  /** Milliseconds that the wall clock is ahead of the majority. */
  error = 0
  /** The wall clock minus the monotonic one at the last check. In virtual time both are the same, and need none. */
  #lead = 0
  #checkedAt = 0
  readonly #check$: Observable<unknown>

  constructor(private readonly sources: Sources) {
    this.#check$ = sources.majority$.pipe(
      defaultIfEmpty(undefined),
      tap((time) => this.#note(time)),
      share(),
    )
  }

  now(): number {
    return this.sources.wall() - this.error
  }

  /** Emits how many ms it has waited for the servers. It asks them only after a start or a jump of the wall clock. */
  checked(): Observable<number> {
    const { monotonic } = this.sources
    return defer(() => {
      const start = monotonic()
      const isStale = this.error !== 0 && start > this.#checkedAt + OUTVOTED_FOR
      if (!this.#hasJumped() && !isStale) return of(0)
      return this.#check$.pipe(map(() => Math.ceil(monotonic() - start)))
    })
  }

  #hasJumped(): boolean {
    return Math.abs(this.sources.wall() - this.sources.monotonic() - this.#lead) >= MAX_SKEW
  }

  #note(majority: number | undefined): void {
    const { wall, monotonic, warn } = this.sources
    const now = wall()
    const error = majority === undefined ? (this.#hasJumped() ? 0 : this.error) : now - majority
    const isOutvoted = Math.abs(error) >= MAX_SKEW
    if (isOutvoted && this.error === 0) warn(outvoted(now, now - error))
    this.error = isOutvoted ? error : 0
    this.#checkedAt = monotonic()
    this.#lead = now - this.#checkedAt
  }
}

const outvoted = (own: number, majority: number): string =>
  `the wall clock of this host shows ${new Date(own).toISOString()}, but most servers show ${new Date(majority).toISOString()}. ` +
  'Schedules follow the servers. Correct the clock of this host'
