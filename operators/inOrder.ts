import { Observable, type ObservableInput } from 'rxjs'
import { ConfigError } from '../lib/protocol/errors.ts'
import { OrderedQueue, type OrderedTask, type TaskScope } from './orderedQueue.ts'
import { pull } from './pull.ts'

export type { Slot } from './orderedSlot.ts'
export type { TaskScope }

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
 * An error keeps its place in that order, whatever its cause. With `outcomes`, it emits a `ValueOutcome` in place of
 * each result or error of a value. Calls `createTask` for each subscription.
 */
export function inOrder<T, U>(
  createTask: (scope: TaskScope) => OrderedTask<T, U>,
  {
    concurrency = 1024,
    buffer = 65_536,
    outcomes = false,
  }: InOrderOptions & { readonly outcomes?: boolean } = {},
): InputOperator<T, U> {
  if (!(concurrency >= 1)) throw new ConfigError('concurrency', concurrency, 'at least 1')
  if (!(buffer >= 1)) throw new ConfigError('buffer', buffer, 'at least 1')
  return (source) =>
    new Observable<U>((subscriber) => {
      const queue = new OrderedQueue(subscriber, createTask, { concurrency, outcomes })
      const values = pull(source, buffer, queue)
      subscriber.add(() => values.stop())
      queue.start(values)
    })
}
