import { switchMap } from 'rxjs'
import type { Applied, Term } from 'rxraft'
import { boundaryOf } from 'rxraft/internal'
import type { Command, Result, StoreNode } from './types.ts'

/**
 * The time of the log, in ms: the newest time in an applied entry, plus the time since this server
 * applied it, on its monotonic clock. No wall clock counts. Servers agree again with each entry
 * that contains the time.
 */
export class LogClock {
  #time = 0
  /** Reading of this server's clock when `#time` was set. */
  #updatedAt: number
  /** Term in which this server leads. */
  #leaderTerm: Term | undefined

  /**
   * Create it before the node connects, or it misses entries. `elapsed` is a monotonic clock in ms.
   */
  constructor(
    node: Pick<StoreNode, 'commits$' | 'restored$' | 'role$' | 'query'>,
    private readonly elapsed: () => number = () => performance.now(),
  ) {
    this.#updatedAt = elapsed()
    const error = (): void => undefined
    node.role$.subscribe({
      next: ({ role, term }) => (this.#leaderTerm = role === 'leader' ? term : undefined),
      error,
    })
    node.restored$
      .pipe(
        switchMap(() =>
          // A starting server answers once it knows what is committed. That may take any time.
          node.query({ type: 'clock' }, { consistency: 'stale', timeout: Infinity }),
        ),
      )
      .subscribe({ next: ({ now }) => this.#update(now), error })
    const commits$ = boundaryOf(node)?.inner(node, 'commits$') ?? node.commits$
    commits$.subscribe({ next: (commit) => this.#onCommit(commit), error })
  }

  /** Current time of the log, as this server knows it. */
  now(): number {
    return this.#time + Math.floor(this.elapsed() - this.#updatedAt)
  }

  #onCommit({ command, term }: Applied<Command, Result>): void {
    const stamp = timeIn(command)
    // Ignore own entries: the time in them is older than the leader's clock, by the time that it
    // took to commit them.
    if (stamp !== undefined && term !== this.#leaderTerm) this.#update(stamp)
  }

  #update(stamp: number): void {
    if (stamp <= this.#time) return
    this.#time = stamp
    this.#updatedAt = this.elapsed()
  }
}

/** Time at which the command was proposed, if it contains one. */
function timeIn(command: Command): number | undefined {
  switch (command[0]) {
    case 'time':
      return command[1]
    case 'put':
      return command.length === 4 ? undefined : command[4]?.at
    case 'once':
      return timeIn(command[3])
    case 'delete':
    case 'coordination':
      return undefined
  }
}
