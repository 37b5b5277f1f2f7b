import { Observable, type OperatorFunction, type SchedulerLike, type Subscription } from 'rxjs'

/** An async function may return an Observable, whose caller then subscribes. */
const WARN_AFTER_MS = 1_000

/** Warns once for each member whose cold Observable is awaited, and never subscribed. */
export class AwaitWatch {
  /** The warning for each awaited Observable without a subscriber. */
  readonly #suspects = new Set<() => void>()
  readonly #warned = new Set<string>()

  constructor(
    private readonly scheduler: SchedulerLike,
    private readonly warn: (message: string) => void,
  ) {}

  /** `await` looks for `then`. A proxy sees that, and the Observable still has no such property. */
  watch<T>(cold$: Observable<T>, message: string): Observable<T> {
    return new Proxy<Observable<T>>(cold$, new Spy(this, message))
  }

  /** Gives the warning soon, unless you unsubscribe. */
  suspect(message: string): Subscription {
    const warn = (): void => {
      waiting.unsubscribe()
      if (!this.#warned.has(message)) this.warn(message)
      this.#warned.add(message)
    }
    const waiting = this.scheduler.schedule(warn, WARN_AFTER_MS)
    this.#suspects.add(warn)
    waiting.add(() => this.#suspects.delete(warn))
    return waiting
  }

  /** A short program ends before the warning is due. */
  stop(): void {
    for (const warn of this.#suspects) warn()
  }
}

class Spy implements ProxyHandler<Observable<unknown>> {
  #isUsed = false
  #suspicion: Subscription | undefined

  constructor(
    private readonly owner: AwaitWatch,
    private readonly message: string,
  ) {}

  get(cold$: Observable<unknown>, key: PropertyKey): unknown {
    if (key === 'then') {
      if (!this.#isUsed) this.#suspicion ??= this.owner.suspect(this.message)
      return undefined
    }
    const member: unknown = Reflect.get(cold$, key)
    if (key !== 'subscribe' && key !== 'pipe' && key !== 'run' && key !== Symbol.asyncIterator)
      return member
    this.#isUsed = true
    this.#suspicion?.unsubscribe()
    if (key === 'subscribe') return cold$.subscribe.bind(cold$)
    return key === 'pipe' ? (...operators: []) => this.#pipe(cold$, operators) : member
  }

  /** What an operator makes of a cold Observable is cold too. A proxy could break an object of another class. */
  #pipe(cold$: Observable<unknown>, operators: OperatorFunction<unknown, unknown>[]): unknown {
    const piped$ = cold$.pipe(...(operators as []))
    return piped$?.constructor === Observable ? this.owner.watch(piped$, this.message) : piped$
  }
}
