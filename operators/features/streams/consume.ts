import {
  concat,
  defer,
  distinctUntilChanged,
  EMPTY,
  filter,
  identity,
  ignoreElements,
  map,
  retry,
  switchMap,
  tap,
  timer,
  type MonoTypeOperatorFunction,
  type Observable,
} from 'rxjs'
import { ConfigError } from '../../../lib/errors.ts'
import type { State } from '../../../lib/state.ts'
import type { Term } from '../../../lib/types.ts'
import { captureContext } from '../../support/asyncContext.ts'
import type { ConsumeOptions, FollowedCommit } from '../../types/streams.ts'
import { checkConsume, checkConsumerName } from './checks.ts'
import { ConsumerBehind } from './consumerBehind.ts'
import { work, type Consumer } from './consumerWork.ts'
import { proposeMark } from './positions.ts'
import { isReadable, whileRunning, type Source } from './source.ts'
import { orUnwatched } from './unwatched.ts'

/** Creates `node.consume`. */
export function createConsume<C>(source: Source<C>) {
  const subscribed = new Set<string>()
  const run = (given: Omit<Consumer<C>, 'subscribedAt'>, isWatched: boolean) =>
    defer(() => {
      const { name } = given
      if (subscribed.has(name)) {
        throw new ConfigError(
          'the name of a consumer',
          name,
          'one that has no other subscription on this node',
        )
      }
      subscribed.add(name)
      const inContext = captureContext()
      const handle = (commit: FollowedCommit<C>) => inContext(given.handle, commit)
      const consumer = { ...given, handle, subscribedAt: source.core.state.appliedIndex }
      const work$ = concat(
        register(consumer),
        defer(() => work(consumer)),
      ).pipe(isWatched ? identity : waitWhileBehind(source))
      // An observer may subscribe again as soon as it gets an error, which is before the teardown.
      const release = (): void => void subscribed.delete(name)
      return source.core.state$.pipe(
        map(workingTerm),
        distinctUntilChanged(),
        switchMap((term) => (term === undefined ? EMPTY : work$)),
        whileRunning(source),
        tap({ error: release, complete: release, unsubscribe: release }),
      )
    })
  return <T extends FollowedCommit<C>>(
    name: string,
    handle: (commit: T) => unknown,
    options: ConsumeOptions = {},
  ): Observable<T> => {
    checkConsumerName(name)
    checkConsume(handle, options)
    const consumer = { ...options, source, name, handle: handle as Consumer<C>['handle'] }
    return orUnwatched(run(consumer, true), run(consumer, false)) as Observable<T>
  }
}

/** Goes on when an operator has moved the consumer. */
const waitWhileBehind = <T>({ core, driver }: Source): MonoTypeOperatorFunction<T> =>
  retry({
    delay: (error: unknown) => {
      if (!(error instanceof ConsumerBehind)) throw error
      const position = () => driver.facts().consumers.positions.get(error.consumer) ?? 0
      return core.state$.pipe(filter(() => position() > error.position))
    },
  })

/** A new leader knows the latest position once it has applied its own first entry. */
function workingTerm(state: State): Term | undefined {
  const { role, appliedIndex, term } = state
  return role.type === 'leader' && appliedIndex >= role.noopIndex && isReadable(state)
    ? term
    : undefined
}

/** Servers keep results only for consumers that the log names, so a new one that needs them begins at an entry of its own. */
const register = <C>({ source, name, after, results }: Consumer<C>): Observable<never> =>
  defer(() => {
    const { consumers, outbox } = source.driver.facts()
    const hasAll = outbox.base === 0 || consumers.positions.has(name)
    return after !== 'now' || results !== true || hasAll
      ? EMPTY
      : proposeMark(source, { consumer: name, isNew: true })
  }).pipe(
    retry({ delay: () => timer(source.settings.heartbeat, source.settings.scheduler) }),
    ignoreElements(),
  )
