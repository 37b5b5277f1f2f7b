import { concatMap, distinctUntilChanged, from, map, of, type Observable } from 'rxjs'
import { Timeout } from 'rxraft'
import type { CallLogin } from 'rxraft/internal'
import * as check from '../checks.ts'
import type { Versioned } from '../protocol.ts'
import { toPromise, type AbortOptions } from './calls.ts'
import { holdingStop } from './holdingStop.ts'
import { decodeValue, encodeValue } from './values.ts'
import type { QueueContext } from './workTypes.ts'

export interface Shared<T> {
  /**
   * The present value, then each change. After a lost connection it goes on with the present value. Cold.
   *
   * ```
   * set       -a-----b--c-
   * value$       ^a---b--c
   * ```
   */
  readonly value$: Observable<T>
  /** Includes every change that was acknowledged before the call. */
  get(options?: AbortOptions): Promise<T>
  set(value: T, options?: AbortOptions): Promise<void>
  /** Frees the space: the initial value counts again. Resolves with false if no value was set. */
  delete(options?: AbortOptions): Promise<boolean>
  /** Changes the value atomically, and resolves with the new one. Calls `change` again if another process came first. */
  update(change: (value: T) => T | PromiseLike<T>, options?: AbortOptions): Promise<T>
}

type Change<T> = Parameters<Shared<T>['update']>[0]

/** `updates` has the latest update of each name: those of one process take turns, so they do not conflict. */
export function createShared<T>(
  { link, name }: Pick<QueueContext, 'link' | 'name'>,
  updates: Map<string, Promise<unknown>>,
  initial: T,
): Shared<T> {
  const encodedInitial = encodeValue(initial)
  const decode = ({ value = encodedInitial }: Versioned): T => decodeValue(value)
  const present$ = link.query({ type: 'shared', name })
  const read$ = present$.pipe(
    link.retryTransient(),
    map((present) => ({ ...present, isRead: true })),
  )

  const compareAndSet = async (change: Change<T>, options?: AbortOptions, login?: CallLogin) => {
    check.callable(change, 'change')
    const deadline = link.scheduler.now() + link.timeout
    let present = await toPromise(present$, options)
    // Sends the command before it lets a stop go on, which then finishes it like any call under way.
    const changeAndSend = async () => {
      const next = await change(decode(present))
      const version = present.value === undefined ? 0 : present.version
      const set$ = link.send({ type: 'set', name, value: encodeValue(next), version }, login)
      return { next, sent: toPromise(set$, options) }
    }
    const title = `an update of the shared value ${JSON.stringify(name)}`
    do {
      const { next, sent } = await holdingStop(link, title, changeAndSend, options)
      const newer = await sent
      if (newer === undefined) return next
      present = newer
    } while (link.scheduler.now() < deadline)
    throw new Timeout(link.timeout, 'none', `other processes kept changing ${JSON.stringify(name)}`)
  }

  return {
    value$: link.changes({ type: 'shared', name }).pipe(
      concatMap((change) => (change === null ? read$ : of({ ...change, isRead: false }))),
      // A change can be older than the read before it. A read is older only after a restore, and counts then.
      distinctUntilChanged(({ version }, next) =>
        next.isRead ? next.version === version : next.version <= version,
      ),
      map(decode),
      link.asView(),
    ),
    get: (options) => toPromise(present$.pipe(map(decode)), options),
    async set(value, options) {
      await toPromise(link.send({ type: 'set', name, value: encodeValue(value) }), options)
    },
    delete: (options) =>
      toPromise(
        link.afterUpgrade(link.send({ type: 'deleteShared', name }), 'deleteShared'),
        options,
      ),
    update(change, options) {
      const login = link.login()
      const start = (): Promise<T> => compareAndSet(change, options, login)
      const update = updates.get(name)?.then(start, start) ?? start()
      updates.set(name, update)
      const forget = (): void => void (updates.get(name) === update && updates.delete(name))
      void update.then(forget, forget)
      // The signal also ends the waiting for an earlier update, or for `change`.
      return toPromise(from(update), options)
    },
  }
}
