import {
  defer,
  distinctUntilChanged,
  EMPTY,
  finalize,
  map,
  merge,
  switchMap,
  tap,
  type Observable,
} from 'rxjs'
import { confirmedIndex } from '../../../lib/comparison/judge.ts'
import { ConfigError } from '../../../lib/errors.ts'
import { messageOf } from '../../../lib/support/messageOf.ts'
import type { State } from '../../../lib/state.ts'
import type { Index, Term } from '../../../lib/types.ts'
import { checkConsume, checkConsumerName } from './checks.ts'
import { ConsumerBehind } from './consumerBehind.ts'
import { readPage, resumableAfter } from './pages.ts'
import { ConsumerPosition } from './positions.ts'
import { sequence, settled, type Output, type Sequence } from './sequence.ts'
import { isReadable, Pace, whileRunning, type Source } from './source.ts'
import type { ConsumeOptions, FollowedCommit, MachineStreams } from '../../types/streams.ts'

const RETRY_DELAY_MS = 250
const MAX_RETRY_FACTOR = 64

/** Servers find a difference within a second. Without an answer for longer, no majority with a state runs. */
const CONFIRM_MS = 5_000

/** One subscription of `consume`. */
interface Consumer<C> extends ConsumeOptions {
  readonly source: Source<C>
  readonly name: string
  readonly handle: (commit: FollowedCommit<C>) => unknown
  /** The last entry that was applied before the subscription. */
  readonly subscribedAt: Index
}

/** Creates `node.consume`. */
export function createConsume<C>(
  source: Source<C>,
): MachineStreams<unknown, C, never, never>['consume'] {
  const subscribed = new Set<string>()
  return (name, handle, options = {}) => {
    checkConsumerName(name)
    checkConsume(handle, options)
    return defer(() => {
      if (subscribed.has(name)) {
        throw new ConfigError(
          'the name of a consumer',
          name,
          'one that has no other subscription on this node',
        )
      }
      subscribed.add(name)
      const consumer = {
        ...options,
        source,
        name,
        handle,
        subscribedAt: source.core.state.appliedIndex,
      }
      // An observer may subscribe again as soon as it gets an error, which is before the teardown.
      const release = (): void => void subscribed.delete(name)
      return source.core.state$.pipe(
        map(workingTerm),
        distinctUntilChanged(),
        switchMap((term) => (term === undefined ? EMPTY : work(consumer))),
        whileRunning(source),
        tap({ error: release, complete: release, unsubscribe: release }),
      )
    })
  }
}

/** A new leader knows the latest position once it has applied its own first entry. */
function workingTerm(state: State): Term | undefined {
  const { role, appliedIndex, term } = state
  return role.type === 'leader' && appliedIndex >= role.noopIndex && isReadable(state)
    ? term
    : undefined
}

/** The log takes no position during a transfer, so the next leader would repeat the work. */
const takesPositions = ({ role }: State): boolean =>
  role.type === 'leader' && role.transfer === undefined

function work<C>(consumer: Consumer<C>): Observable<FollowedCommit<C>> {
  const position = new ConsumerPosition(consumer.source, consumer.name, startOf(consumer))
  checkResumable(consumer, position.index)
  return merge(
    position.storing$,
    sequence<FollowedCommit<C>>((output) => handleAll(consumer, position, output)),
  ).pipe(finalize(() => consumer.source.handlers.running.delete(consumer.name)))
}

/** The entries up to here need no handling, whatever the position in the log is. */
function startOf<C>({ source, name, after = 0, subscribedAt }: Consumer<C>): Index {
  const { appliedIndex, lastReplayed } = source.core.state
  if (after === 'now') {
    return (
      source.driver.deduplicator().consumers.positions.get(name) ??
      resumableAfter(source, Math.max(subscribedAt, lastReplayed))
    )
  }
  if (after <= appliedIndex) return after
  throw new ConfigError(
    'after',
    after,
    `an index that the log has reached: at most ${appliedIndex}`,
  )
}

function checkResumable<C>({ source, name }: Consumer<C>, position: Index): void {
  const after = resumableAfter(source, position)
  if (after > position) throw new ConsumerBehind(name, position, after)
}

function* handleAll<C>(
  consumer: Consumer<C>,
  position: ConsumerPosition<C>,
  output: Output<FollowedCommit<C>>,
): Sequence {
  const pace = new Pace(consumer.source)
  const { core, settings } = consumer.source
  let trusted = position.index
  for (;;) {
    yield* pace.until((state) => state.appliedIndex > position.index)
    // A command may have failed on this server alone: to pass it would skip it for the whole cluster.
    const isConfirmed = (state: State): boolean => confirmedIndex(state, trusted) > position.index
    const { appliedIndex } = core.state
    const deadline = settings.scheduler.now() + CONFIRM_MS
    yield* pace.until((state) => isConfirmed(state) || settings.scheduler.now() >= deadline)
    if (!isConfirmed(core.state)) trusted = appliedIndex
    checkResumable(consumer, position.index)
    const last = confirmedIndex(core.state, trusted)
    const page = readPage(consumer.source, position.index, consumer.includeFailed === true, last)
    for (const commit of page.commits) {
      if (output.closed) return
      yield* handleUntilDone(consumer, pace, commit)
      position.moveTo(commit.index)
      output.next(commit)
    }
    position.moveTo(page.last)
  }
}

function* handleUntilDone<C>(
  consumer: Consumer<C>,
  pace: Pace,
  commit: FollowedCommit<C>,
): Sequence {
  const { name, handle, retryDelay = RETRY_DELAY_MS } = consumer
  const { handlers } = consumer.source
  for (let factor = 1; ; factor = Math.min(2 * factor, MAX_RETRY_FACTOR)) {
    yield* pace.until((state) => takesPositions(state) && !handlers.isStopping)
    handlers.running.add(name)
    try {
      return yield* settled(handle(commit))
    } catch (cause) {
      logFailure(consumer, commit.index, cause)
    } finally {
      handlers.running.delete(name)
    }
    yield* pace.pause(factor * retryDelay)
  }
}

function logFailure<C>({ source, name }: Consumer<C>, index: Index, cause: unknown): void {
  const message = `the consumer "${name}" failed at entry ${index}, and repeats it until it succeeds: ${messageOf(cause)}`
  source.settings.notices.report('consumer-failed', message, cause)
}
