// One member in one state: what a habit can do with it, and the faults that have shown.
import {
  from,
  noop,
  of,
  Subject,
  takeUntil,
  throwError,
  type Observable,
  type ObservableInput,
} from 'rxjs'
import { isRaftError } from 'rxraft'
import { isMethod, type Handler, type Member } from './member.ts'
import { ownerNamed } from './owners.ts'
import type { State } from './states.ts'
import { currentTurn } from './world/clock.ts'
import type { World } from './world/world.ts'

/** The only error without a code that a caller may get. */
export const OWN_ERROR = new Error('thrown by the application')

export const codeOf = (error: unknown) => (isRaftError(error) ? error.code : undefined)

export const brief = (error: unknown): string =>
  error instanceof Error
    ? `${codeOf(error) ?? error.name}: ${error.message}`.slice(0, 140)
    : String(error)

/** How a habit departs from the row's call. */
export interface Usage {
  readonly handle?: Handler
  readonly options?: object
  readonly changeArgs?: (args: unknown[]) => unknown[]
  readonly isDestructured?: boolean
}

/** What one subscriber has seen. */
export interface Seen {
  readonly values: unknown[]
  end?: 'complete' | 'error' | 'unsubscribed'
  error?: unknown
  /** It ended in the turn in which it began. */
  isAtOnce?: boolean
  unsubscribe(): void
}

interface Reactions {
  readonly next?: (value: unknown, seen: Seen) => unknown
  readonly end?: () => unknown
}

export class Cell {
  /** Each fault with its first detail. */
  readonly faults = new Map<string, string>()
  readonly watched: Seen[] = []
  /** What the habit still waits for. */
  readonly pending = new Set<string>()
  /** How often the handler was called. */
  handled = 0
  #running = 0
  #owner: object | undefined

  constructor(
    readonly member: Member,
    readonly state: State,
    readonly world: World,
  ) {}

  /** Whether calls must work now. */
  get isServing(): boolean {
    const { state, world, member } = this
    return state.outlook === 'serves' && world.stopBegan === undefined && !member.stops
  }

  get isOver(): boolean {
    return this.pending.size + this.#running === 0 && this.watched.every(({ end }) => end)
  }

  fault(name: string, detail = ''): void {
    if (!this.faults.has(name)) this.faults.set(name, detail)
  }

  /** Returns what the member returns. */
  call({
    handle = noop,
    options,
    changeArgs = (args) => args,
    isDestructured,
  }: Usage = {}): unknown {
    const { member, world } = this
    const owner = (this.#owner ??= ownerNamed(member.owner).of(world))
    const value: unknown = Reflect.get(owner, member.key)
    if (!isMethod(member)) return value
    const args = member.args?.(world, this.#counted(handle)) ?? []
    if (member.options) args.push({ ...member.options, ...options })
    return Reflect.apply(value as Handler, isDestructured ? undefined : owner, changeArgs(args))
  }

  /** Calls the member, and returns its answers as a stream. Throws what it throws. */
  openOrThrow(usage: Usage = {}): Observable<unknown> {
    const { kind, use } = this.member
    const returned = this.call(usage)
    if (kind === 'local') return of(returned)
    if (use === undefined) return from(returned as ObservableInput<unknown>)
    return from(use(returned as never, this.world, this.#counted(usage.handle ?? noop)))
  }

  open(usage: Usage = {}): Observable<unknown> {
    try {
      return this.openOrThrow(usage)
    } catch (error) {
      if (this.member.kind !== 'local') this.fault('throws instead of erroring', brief(error))
      return throwError(() => error)
    }
  }

  /** Subscribes until the cell ends. */
  watch(source: Observable<unknown>, { next = noop, end = noop }: Reactions = {}): Seen {
    const off$ = new Subject<void>()
    const turn = currentTurn()
    let isInNext = false
    const seen: Seen = {
      values: [],
      unsubscribe() {
        seen.end ??= 'unsubscribed'
        off$.next()
      },
    }
    const onEnd = (how: 'complete' | 'error', error?: unknown): void => {
      if (seen.end) return
      Object.assign(seen, { end: how, error, isAtOnce: turn === currentTurn() })
      if (how === 'error' && error !== OWN_ERROR && !isRaftError(error))
        this.fault('errors without a code', brief(error))
      end()
    }
    this.watched.push(seen)
    source.pipe(takeUntil(off$)).subscribe({
      next: (value) => {
        if (isInNext) this.fault('emits inside next')
        isInNext = true
        seen.values.push(value)
        try {
          next(value, seen)
        } finally {
          isInNext = false
        }
      },
      error: (error: unknown) => onEnd('error', error),
      complete: () => onEnd('complete'),
    })
    return seen
  }

  /** The promise must settle, and may reject only for a reason that the state explains. */
  async expect(what: string, promise: Promise<unknown>): Promise<void> {
    this.pending.add(what)
    try {
      await promise
    } catch (error) {
      const isExplained = isRaftError(error) && (error.retryable || !this.isServing)
      if (!isExplained) this.fault(`${what} fails`, brief(error))
    }
    this.pending.delete(what)
  }

  #counted(handle: Handler): Handler {
    return (value) => {
      this.handled++
      if (this.#running > 0 && this.member.isSerial) this.fault('handlers overlap')
      const result = handle(value)
      if (!(result instanceof Promise)) return 'done'
      this.#running++
      return result.finally(() => this.#running--).then(() => 'done')
    }
  }
}
