import { Observable, type Subscriber } from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import type { MachineStreams } from '../../../lib/types/streams.ts'
import type { View } from '../../machines/driver.ts'
import type { Source } from '../source.ts'
import { isCheapToKeep } from './cheapToKeep.ts'
import { reportedViews } from './progress.ts'
import { ViewQueue } from './queue.ts'
import { Reader } from './reader.ts'
import { scopeOf, type Selector } from './scopes.ts'

/** So many selectors emit within the step of their command, also in a process that stalls. */
const PROMPT_SELECTORS = 100

const NONE = Symbol('none')

/** Creates `node.select`. Selectors have a queue of their own, so that they never wait behind queries. */
export function createSelect<S>(source: Source): MachineStreams<S, never, never, never>['select'] {
  const { dispatcher, driver } = source
  let queue: ViewQueue | undefined
  return <T>(selector: (state: S) => T, isEqual?: (a: T, b: T) => boolean) =>
    new Observable<T>((subscriber) => {
      if (queue === undefined) {
        queue = new ViewQueue(source, reportedViews, PROMPT_SELECTORS)
        dispatcher.heldResults.waitFor(queue)
      }
      if (!queue.admit(subscriber)) return
      if (driver.reducer === undefined)
        throw new ConfigError(
          'machine',
          'durable',
          'a reducer for select() and state$: use liveQuery(query) instead',
        )
      const first = Math.min(driver.reducer.view().index, dispatcher.state.appliedIndex + 1)
      const isSame = typeof isEqual === 'function' ? isEqual : Object.is
      const reader = new SelectorReader(queue, subscriber, selector as Selector<T>, isSame, first)
      subscriber.add(() => queue!.delete(reader))
      queue.add(reader)
    })
}

class SelectorReader<T> extends Reader {
  #emitted: T | typeof NONE = NONE
  /** A large value that it has emitted before a restore dropped the state. A constant of the application stays alive. */
  #dropped: WeakRef<T & object> | undefined
  /** What the last run has got. A reader that can sleep for long keeps no old state. */
  #input: unknown = NONE

  constructor(
    private readonly queue: ViewQueue,
    private readonly subscriber: Subscriber<T>,
    private readonly selector: Selector<T>,
    private readonly isEqual: (a: T, b: T) => boolean,
    /** An earlier view is from before the subscription. */
    private readonly first: Index,
  ) {
    super()
  }

  get title(): string {
    const own = scopeOf(this.selector)?.selector ?? this.selector
    return `the selector \`${own.name || String(own).replace(/\s+/g, ' ').slice(0, 100)}\``
  }

  run({ index, state }: View): void {
    const { queue, selector, isEqual } = this
    const scope = scopeOf(selector)
    const input = scope === undefined ? state : scope.narrow(state)
    if (index < this.first || Object.is(input, this.#input))
      return void queue.sleep(this, index, { result: undefined })
    const result = selector(state)
    if (this.#dropped !== undefined) this.#emitted = this.#dropped.deref() ?? NONE
    this.#dropped = undefined
    const isNew = this.#emitted === NONE || !isEqual(this.#emitted, result)
    this.#input = queue.sleep(this, index, { result }, selector) ? NONE : input
    if (isNew) this.subscriber.next((this.#emitted = result))
  }

  reread({ state }: View, use: (result: unknown) => void): void {
    try {
      use(this.selector(state))
    } catch (error) {
      use(error)
    }
  }

  forgetState(): void {
    if (typeof this.#input === 'object') this.#input = NONE
    if (isCheapToKeep(this.#emitted)) return
    this.#dropped = new WeakRef(this.#emitted as T & object)
    this.#emitted = NONE
  }

  fail(error: unknown): void {
    this.subscriber.error(error)
  }
}
