import { from, type Subscription } from 'rxjs'
import { Timeout } from 'rxraft'
import { LONE_SURROGATE, MAX_ERROR_LENGTH } from '../checks.ts'
import { JobFailed } from '../errors.ts'
import type { Report, TakenJob } from '../protocol.ts'
import { isObservableInput, type Work } from './calls.ts'
import type { Link } from './link.ts'
import type { Held } from './lock.ts'
import type { ClaimObserver } from './session.ts'
import { decodeValue, encodeValue } from './values.ts'

/** A job, as its worker sees it. */
export interface Job<T> extends Held {
  /** The same in every attempt, and unique in the queue. */
  readonly id: number
  readonly value: T
  readonly key: string | undefined
  /** 1 at the first start. */
  readonly attempt: number
  /** Stores how far the job has come. A value replaces an earlier one that is not sent yet. */
  readonly progress: (progress: unknown) => void
}

export interface AttemptOwner<T, R> {
  readonly link: Link
  readonly name: string
  readonly timeout: number | undefined
  readonly handle: (job: Job<T>) => Work<R>
  /** Without a report, the attempt was lost. */
  onEnd(attempt: Attempt<T, R>, report?: Report): void
}

/** One run of a job in this process. */
export class Attempt<T, R> implements ClaimObserver {
  readonly id: number
  readonly fence: number
  value: T | undefined
  result: R | undefined
  error: unknown
  #isOver = false
  #controller: AbortController | undefined
  #running: Subscription | undefined
  #timer: Subscription | undefined
  /** The latest progress, while one is on its way. */
  #progress: Uint8Array | undefined

  constructor(
    private readonly owner: AttemptOwner<T, R>,
    readonly taken: TakenJob,
  ) {
    ;[this.id, this.fence] = taken
  }

  /** Created on demand: a signal costs more than the rest of an attempt. */
  get controller(): AbortController {
    return (this.#controller ??= new AbortController())
  }

  start(): void {
    const { link, timeout, handle } = this.owner
    if (timeout !== undefined) {
      this.#timer = link.scheduler.schedule(() => this.#onTimeout(timeout), timeout)
    }
    try {
      this.value = decodeValue<T>(this.taken[3])
      this.#follow(handle(jobOf(this)))
    } catch (error) {
      this.#fail(error)
    }
  }

  lose(reason?: Error): void {
    if (!this.#end()) return
    this.controller.abort(reason)
    this.owner.onEnd(this)
  }

  setProgress(value: unknown): void {
    const isSending = this.#progress !== undefined
    this.#progress = encodeValue(value)
    if (!isSending) this.#sendProgress(this.#progress)
  }

  #sendProgress(progress: Uint8Array): void {
    if (this.#isOver) return
    const { link, name } = this.owner
    const onEnd = (): void => {
      if (this.#progress === progress) this.#progress = undefined
      else this.#sendProgress(this.#progress!)
    }
    link
      .deliver({ type: 'progress', name, id: this.id, fence: this.fence, progress })
      .subscribe({ next: onEnd, error: onEnd })
  }

  #follow(work: Work<R>): void {
    if (!isObservableInput(work)) return this.#succeed(work)
    let last: R | undefined
    this.#running = from(work).subscribe({
      next: (value) => (last = value),
      error: (error: unknown) => this.#fail(error),
      complete: () => this.#succeed(last),
    })
    if (this.#isOver) this.#running.unsubscribe()
  }

  #succeed(result: R | undefined): void {
    if (!this.#end()) return
    this.result = result
    this.owner.onEnd(this, reportResult(this, result))
  }

  #fail(error: unknown): void {
    if (!this.#end()) return
    this.error = error
    const { id, fence } = this
    this.owner.onEnd(this, {
      id,
      fence,
      error: describeError(error),
      isFinal: error instanceof JobFailed,
    })
  }

  #onTimeout(timeout: number): void {
    const error = new Timeout(timeout, 'none', 'the job ran for longer than the option timeout')
    this.#fail(error)
    this.controller.abort(error)
  }

  /** Returns false if the attempt was over already. */
  #end(): boolean {
    if (this.#isOver) return false
    this.#isOver = true
    this.#running?.unsubscribe()
    this.#timer?.unsubscribe()
    return true
  }
}

const jobOf = <T, R>(attempt: Attempt<T, R>): Job<T> => ({
  id: attempt.id,
  fence: attempt.fence,
  attempt: attempt.taken[2],
  value: attempt.value as T,
  key: attempt.taken[4],
  progress: (value) => attempt.setProgress(value),
  get signal() {
    return attempt.controller.signal
  },
})

function reportResult({ id, fence }: Pick<Report, 'id' | 'fence'>, result: unknown): Report {
  try {
    return { id, fence, result: encodeValue(result) }
  } catch (error) {
    // The job has had its effect, so it must not run again.
    return { id, fence, result: encodeValue(undefined), error: describeError(error) }
  }
}

/** Under jest, the errors of Node.js come from another realm, where `instanceof` fails. */
const isData = (error: unknown): boolean =>
  typeof error === 'object' &&
  !(error instanceof Error) &&
  !/ (Error|DOMException)]/.test(Object.prototype.toString.call(error))

function describeError(error: unknown): string {
  try {
    const text = isData(error) ? JSON.stringify(error) : String(error)
    return text.slice(0, MAX_ERROR_LENGTH).replace(LONE_SURROGATE, '\ufffd')
  } catch {
    return 'an error that cannot be shown as text'
  }
}
