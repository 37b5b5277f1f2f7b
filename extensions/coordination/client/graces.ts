import { merge, Subject, take, timer } from 'rxjs'
import type { Link } from './link.ts'

/** Work of this process that was aborted, and has not ended yet. */
export class Graces {
  /** By the lock, key or job that the work uses: what waits for it. */
  readonly #waiting = new Map<string, (() => void)[]>()
  readonly #over$ = new Subject<void>()

  constructor(
    private readonly link: Link,
    private readonly grace: number,
  ) {}

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  /** Calls `onEnd` when `ending` settles, or when the grace is over. */
  await(resource: string, ending: PromiseLike<unknown> | undefined, onEnd: () => void): void {
    if (ending === undefined) return onEnd()
    const waiting = [onEnd]
    this.#waiting.set(resource, waiting)
    const { scheduler, closed$ } = this.link
    merge(Promise.allSettled([ending]), timer(this.grace, scheduler), closed$, this.#over$)
      .pipe(take(1))
      .subscribe(() => {
        if (this.#waiting.get(resource) === waiting) this.#waiting.delete(resource)
        for (const call of waiting) call()
      })
  }

  /** The node is about to stop, and could release nothing later. */
  endAll(): void {
    this.#over$.next()
  }

  /** After a lost session the cluster may hand a resource to this process again, while the old work still runs. */
  whenFree(resource: string, start: () => void): void {
    const waiting = this.#waiting.get(resource)
    if (waiting === undefined) start()
    else waiting.push(start)
  }
}
