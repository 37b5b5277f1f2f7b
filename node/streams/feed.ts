import { Subject, take, type Observable, type Subscription } from 'rxjs'
import type { Feed } from '../../lib/types/streams.ts'

const readers = new WeakSet<object>()

/** Marks the handler behind a plain subscription or a `for await`. A stop must not wait for it: a reader may never ask again. */
export function asReader<F extends object>(handle: F): F {
  readers.add(handle)
  return handle
}

export const isReader = (handle: object): boolean => readers.has(handle)

const remotes = new WeakSet<object>()

/** Marks a handler that stands for one in another thread, so its time does not keep this thread busy. */
export function asRemote<F extends object>(handle: F): F {
  remotes.add(handle)
  return handle
}

export const isRemote = (handle: object): boolean => remotes.has(handle)

/** The second argument of a consumer's remote handler, which saves it a round trip for each commit. */
export interface CommitBatch<T> {
  /** The commit in hand, and those that the handler may take after it. Read them at once. */
  readonly commits: Iterable<T>
  /** The commit in hand is handled, and the next is in hand. The handler emits that commit itself, and its end is that of the last. */
  readonly advance: () => void
  /** Emits when the handler should take no further commit. */
  readonly held$: Observable<unknown>
}

/** Makes the Observable and the async iterable of a feed from its `run`. */
export const createFeed = <T>(run: Feed<T>['run']): Feed<T> =>
  Object.assign(run(asReader(() => undefined)), { run, [Symbol.asyncIterator]: () => iterate(run) })

const DONE = { done: true, value: undefined } as const

/** An event counts as handled when the next one is asked for. Unlike a generator, it can `return` while it waits. */
function iterate<T>(run: Feed<T>['run']): AsyncIterator<T, undefined> {
  type Result = IteratorResult<T, undefined>
  const pulls: ((result: Result | Promise<Result>) => void)[] = []
  const pulled$ = new Subject<void>()
  const nextPull$ = pulled$.pipe(take(1))
  let running: Subscription | undefined
  let ending: (() => Promise<Result>) | undefined
  const end = (how = (): Promise<Result> => Promise.resolve(DONE)): void => {
    ending = how
    running?.unsubscribe()
    for (const resolve of pulls.splice(0)) resolve(how())
  }
  const deliver = (value: T): unknown => {
    pulls.shift()!({ done: false, value })
    return pulls.length === 0 ? nextPull$ : undefined
  }
  const events$ = run(asReader(deliver))
  const error = (cause: Error): void => end(() => Promise.reject(cause))
  return {
    next: () =>
      ending?.() ??
      new Promise((resolve) => {
        pulls.push(resolve)
        if (running === undefined) running = events$.subscribe({ error, complete: end })
        else pulled$.next()
      }),
    return: () => {
      end()
      return Promise.resolve(DONE)
    },
  }
}
