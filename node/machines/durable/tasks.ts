import { MachineFailed } from '../../../lib/protocol/errors.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { captureContext, type InContext } from '../../../lib/support/asyncContext.ts'
import type { Awaitable } from '../../../lib/types/durableMachine.ts'

/**
 * Like an async function, with `yield*` for `await`. It pauses only for a promise, so a synchronous machine answers
 * within the step, and a simulated one in virtual time.
 */
export type Task<T = void> = Generator<PromiseLike<unknown>, T, unknown>

export const isPromise = <T>(value: Awaitable<T>): value is PromiseLike<T> =>
  typeof (value as Partial<PromiseLike<T>> | null | undefined)?.then === 'function'

export function* wait<T>(value: Awaitable<T>): Task<T> {
  return isPromise(value) ? ((yield value) as T) : value
}

/** Calls the machine, and turns its error into `MachineFailed`. */
export function* callMachine<T>(action: string, index: Index, call: () => Awaitable<T>): Task<T> {
  try {
    return yield* wait(call())
  } catch (cause) {
    throw new MachineFailed(action, index, cause)
  }
}

/** Runs a task, then calls `done` or `fail`. */
export function runTask<T>(
  task: Task<T>,
  done: (value: T) => void,
  fail: (error: unknown) => void,
): void {
  const resume = (advance: () => IteratorResult<PromiseLike<unknown>, T>): void => {
    let next
    try {
      next = advance()
    } catch (error) {
      return fail(error)
    }
    if (next.done === true) return done(next.value)
    next.value.then(
      (value) => resume(() => task.next(value)),
      (error: unknown) => resume(() => task.throw(error)),
    )
  }
  resume(() => task.next())
}

/** Runs one task at a time, for as long as `next` has one. */
export class TaskRunner {
  #isBusy = false
  #isLooping = false
  #inContext: InContext = (call, value) => call(value)

  constructor(
    private readonly next: () => Task | undefined,
    private readonly fail: (error: unknown) => void,
  ) {}

  /** Tasks serve several callers, so from now on they run in the present `AsyncLocalStorage`, whoever wakes them. */
  keepContext(): void {
    this.#inContext = captureContext()
  }

  /** Call it when `next` may have a task again. */
  wake(): void {
    if (!this.#isLooping && !this.#isBusy) this.#inContext(this.#loop, undefined)
  }

  readonly #loop = (): void => {
    this.#isLooping = true
    while (!this.#isBusy) {
      const task = this.next()
      if (task === undefined) break
      this.#isBusy = true
      runTask(task, this.#onDone, this.#onError)
    }
    this.#isLooping = false
  }

  readonly #onDone = (): void => {
    this.#isBusy = false
    this.wake()
  }

  readonly #onError = (error: unknown): void => {
    this.fail(error)
    this.#onDone()
  }
}
