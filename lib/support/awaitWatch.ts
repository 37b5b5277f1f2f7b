import type { Observable } from 'rxjs'
import type { Deadlines } from './deadlines.ts'

/** An async function may return an Observable, whose caller then subscribes. */
const GRACE_MS = 1_000

/** Watches this many calls of each method, and then every hundredth. */
const FIRST_CALLS = 1_000

/** Warns once for each method whose cold Observable is awaited, and never subscribed. */
export class AwaitWatch {
  /** The warning for each awaited Observable without a subscriber. */
  readonly #suspects = new Set<() => void>()
  readonly #warned = new Set<string>()

  constructor(
    private readonly deadlines: Pick<Deadlines, 'set'>,
    private readonly warn: (message: string) => void,
  ) {}

  /** Wraps a method that returns a cold Observable. `remedy` says what to write instead. */
  watch<P extends unknown[], T>(
    name: string,
    remedy: string,
    call: (...values: P) => Observable<T>,
  ): (...values: P) => Observable<T> {
    const message = `${name}() was awaited, but it returns an Observable, which does nothing until you subscribe: ${remedy}`
    let calls = 0
    return (...values) => {
      const cold$ = call(...values)
      return ++calls <= FIRST_CALLS || calls % 100 === 0 ? this.#spyOn(cold$, message) : cold$
    }
  }

  /** A short program ends before the time of grace does. */
  stop(): void {
    for (const warn of this.#suspects) warn()
  }

  /** `await` looks for `then`. A proxy sees that, and the Observable still has no such property. */
  #spyOn<T>(cold$: Observable<T>, message: string): Observable<T> {
    let isUsed = false
    let timer: { unsubscribe(): void } | undefined
    const acquit = (): void => void (timer?.unsubscribe(), this.#suspects.delete(warn))
    const warn = (): void => {
      acquit()
      if (!this.#warned.has(message)) this.warn(message)
      this.#warned.add(message)
    }
    return new Proxy(cold$, {
      get: (target, key) => {
        if (key === 'subscribe') {
          isUsed = true
          acquit()
        } else if (key === 'then' && !isUsed && timer === undefined) {
          this.#suspects.add(warn)
          timer = this.deadlines.set(GRACE_MS, { onDeadline: warn })
        }
        return Reflect.get(target, key) as unknown
      },
    })
  }
}
