import { Observable, type ObservableInput, type Subscriber } from 'rxjs'
import { ConfigError } from '../lib/protocol/errors.ts'
import { Fifo } from '../lib/protocol/support/fifo.ts'
import { pull, type PullObserver, type PullSource } from './pull.ts'
import { PASSAGE, type Retrying } from '../lib/support/commandRules.ts'

export interface InOrderOptions {
  /** How many values are in flight at once, 1 or more. Default: 1,024. */
  readonly concurrency?: number
  /**
   * How many values of an Observable may wait, 1 or more. Beyond that, the result errors with `Overloaded`. Default:
   * 65,536.
   */
  readonly buffer?: number
}

/** An operator that accepts everything that RxJS accepts as a stream. */
export type InputOperator<T, U> = (source: ObservableInput<T>) => Observable<U>

/** A value in flight. The task calls `applied` or `failed`, once. */
export interface Slot<T, U> {
  readonly value: T
  /** Whether the result has no subscriber any more. */
  readonly closed: boolean
  applied(result: U): void
  failed(error: unknown): void
}

export interface OrderedTask<T, U> {
  begin(slot: Slot<T, U>): void
  /** Returns true if the task will begin the value again. Its result keeps its place. */
  recover?(slot: Slot<T, U>, error: unknown): boolean
}

/**
 * Works on many values at once, and emits the results in the order of the values.
 *
 * Reads an iterable, synchronous or not, only as fast as results come. An Observable cannot be slowed down: its values
 * wait, and beyond `buffer` of them the result errors with `Overloaded`.
 *
 * ```
 * source                  -a-b-c------|
 * task                    a takes 6 frames, b 2, c 6
 * inOrder(createTask)     -------(ab)c|
 * ```
 *
 * Calls `createTask` for each subscription. The task can error its subscriber, and add teardowns to it.
 */
export function inOrder<T, U>(
  createTask: (subscriber: Subscriber<U>) => OrderedTask<T, U>,
  { concurrency = 1024, buffer = 65_536 }: InOrderOptions = {},
): InputOperator<T, U> {
  if (!(concurrency >= 1)) throw new ConfigError('concurrency', concurrency, 'at least 1')
  if (!(buffer >= 1)) throw new ConfigError('buffer', buffer, 'at least 1')
  return (source) =>
    new Observable<U>((subscriber) => {
      const queue = new OrderedQueue(subscriber, createTask(subscriber), concurrency)
      const values = pull(source, buffer, queue)
      subscriber.add(() => values.stop())
      queue.start(values)
    })
}

/** The values in flight, in their order. */
class OrderedQueue<T, U> implements PullObserver {
  readonly #slots = new Fifo<OrderedSlot<T, U>>()
  #values: PullSource<T> | undefined
  #isBusy = false
  #hasEnded = false

  constructor(
    private readonly subscriber: Subscriber<U>,
    private readonly task: OrderedTask<T, U>,
    private readonly concurrency: number,
  ) {}

  start(values: PullSource<T>): void {
    this.#values = values
    values.start()
  }

  /**
   * Emits results and begins values, as far as it can. One loop does both, because each can cause the other
   * synchronously.
   */
  onReadable(): void {
    if (this.#isBusy) return
    this.#isBusy = true
    while (this.#emitFirst() || this.#beginNext());
    this.#isBusy = false
    this.#completeWhenDone()
  }

  onEnd(): void {
    this.#hasEnded = true
    this.#completeWhenDone()
  }

  onError(error: unknown): void {
    this.subscriber.error(error)
  }

  get closed(): boolean {
    return this.subscriber.closed
  }

  onFailed(slot: OrderedSlot<T, U>, error: unknown): void {
    if (this.task.recover?.(slot, error) !== true) this.onError(error)
  }

  onDone(slot: OrderedSlot<T, U>): void {
    if (this.#slots.first === slot) this.onReadable()
  }

  /** Returns false if the first result is not there yet. */
  #emitFirst(): boolean {
    if (this.#slots.first?.isDone !== true || this.subscriber.closed) return false
    this.subscriber.next(this.#slots.shift()!.result as U)
    return true
  }

  /** Returns false if enough values are in flight, or none is there to begin. */
  #beginNext(): boolean {
    if (this.#slots.length >= this.concurrency || this.#hasEnded || this.subscriber.closed) {
      return false
    }
    const next = this.#values?.readNext()
    if (next === undefined) return false
    const slot = new OrderedSlot<T, U>(next.value, this)
    this.#slots.push(slot)
    try {
      this.task.begin(slot)
    } catch (error) {
      this.onError(error)
    }
    return true
  }

  #completeWhenDone(): void {
    if (this.#hasEnded && this.#slots.length === 0 && !this.#isBusy) this.subscriber.complete()
  }
}

class OrderedSlot<T, U> implements Slot<T, U>, Retrying<T> {
  [PASSAGE]: Retrying<T>[typeof PASSAGE] = undefined
  result: U | undefined
  isDone = false

  constructor(
    readonly value: T,
    private readonly queue: OrderedQueue<T, U>,
  ) {}

  get closed(): boolean {
    return this.queue.closed
  }

  applied(result: U): void {
    this.result = result
    this.isDone = true
    this.queue.onDone(this)
  }

  failed(error: unknown): void {
    this.queue.onFailed(this, error)
  }
}
