import { filter, finalize, merge, type Observable } from 'rxjs'
import { confirmedIndex } from '../../../lib/comparison/judge.ts'
import { ConfigError } from '../../../lib/errors.ts'
import { messageOf } from '../../../lib/support/messageOf.ts'
import type { State } from '../../../lib/state.ts'
import type { Index } from '../../../lib/types.ts'
import type { ConsumeOptions, FollowedCommit } from '../../types/streams.ts'
import { AttemptLog, pausedAt } from './attempts.ts'
import { ConsumerBehind, type Lack } from './consumerBehind.ts'
import { deliverableAfter } from './consumerCalls.ts'
import { LogPages, readOutbox, resumableAfter, type Page } from './pages.ts'
import { ConsumerPosition } from './positions.ts'
import { sequence, settled, type Output, type Sequence } from './sequence.ts'
import { Pace, type Source } from './source.ts'

const RETRY_DELAY_MS = 250
const MAX_RETRY_FACTOR = 64

/** Servers find a difference within a second. Without an answer for longer, no majority with a state runs. */
const CONFIRM_MS = 5_000

/** One subscription of `consume`. */
export interface Consumer<C> extends ConsumeOptions {
  readonly source: Source<C>
  readonly name: string
  readonly handle: (commit: FollowedCommit<C>) => unknown
  /** The last entry that was applied before the subscription. */
  readonly subscribedAt: Index
}

/** The log takes no position during a transfer, so the next leader would repeat the work. */
const takesPositions = ({ role }: State): boolean =>
  role.type === 'leader' && role.transfer === undefined

/** A consumer during one term of its leader. */
interface Work<C> extends Consumer<C> {
  readonly position: ConsumerPosition<C>
  readonly attempts: AttemptLog
  readonly pace: Pace
}

/** Handles commits for as long as it is subscribed. */
export function work<C>(consumer: Consumer<C>): Observable<FollowedCommit<C>> {
  const { source, name } = consumer
  const position = new ConsumerPosition(source, name, startOf(consumer))
  checkDeliverable(consumer, position.index)
  const attempts = new AttemptLog(source, name)
  const term = { ...consumer, position, attempts, pace: new Pace(source) }
  return merge(
    position.storing$,
    sequence<FollowedCommit<C>>((output) => handleAll(term, output)),
  ).pipe(
    finalize(() => {
      source.handlers.running.delete(name)
      attempts.close()
    }),
  )
}

/** The entries up to here need no handling, whatever the position in the log is. */
function startOf<C>({ source, name, after = 0, subscribedAt }: Consumer<C>): Index {
  const { appliedIndex, lastReplayed } = source.core.state
  if (after === 'now') {
    return (
      source.driver.facts().consumers.positions.get(name) ??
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

function checkDeliverable<C>(consumer: Consumer<C>, position: Index): void {
  const after = deliverableAfter(consumer.source, position)
  if (after > position) throw behind(consumer, position, after, 'entries')
}

function behind<C>({ source, name }: Consumer<C>, position: Index, after: Index, lacks: Lack) {
  const error = new ConsumerBehind(name, position, after, lacks)
  source.shortfalls.set(name, error)
  source.settings.notices.report('consumer-behind', error.message)
  return error
}

function* handleAll<C>(work: Work<C>, output: Output<FollowedCommit<C>>): Sequence {
  const { source, position, pace } = work
  const { core, settings } = source
  const pages = new LogPages(source, work.includeFailed === true)
  let trusted = position.index
  for (;;) {
    yield* pace.until((state) => state.appliedIndex > position.index)
    // A command may have failed on this server alone: to pass it would skip it for the whole cluster.
    const isConfirmed = (state: State): boolean => confirmedIndex(state, trusted) > position.index
    const { appliedIndex } = core.state
    const deadline = settings.scheduler.now() + CONFIRM_MS
    yield* pace.until((state) => isConfirmed(state) || settings.scheduler.now() >= deadline)
    if (!isConfirmed(core.state)) trusted = appliedIndex
    const page = nextPage(work, pages, confirmedIndex(core.state, trusted))
    for (const commit of page.commits) {
      if (output.closed) return
      if (!(yield* handleUntilDone(work, commit))) continue
      position.moveTo(commit.index)
      output.next(commit)
    }
    position.moveTo(page.last)
  }
}

/** The log has the commits from before the outbox, without their results. */
function nextPage<C>(work: Work<C>, pages: LogPages<C>, last: Index): Omit<Page<C>, 'needsReset'> {
  const { source, results = false } = work
  const { index } = work.position
  if (last <= index) return { commits: [], last: index }
  checkDeliverable(work, index)
  const { base } = source.driver.facts().outbox
  if (index >= base) {
    const page = readOutbox(source, index, last, work)
    if (page.last === index) throw behind(work, index, index + 1, 'results')
    return page
  }
  const page = pages.read(index, Math.min(last, base))
  if (results && page.commits.length > 0) throw behind(work, index, base, 'results')
  return page
}

/** Returns `false` if an operator has skipped the commit. */
function* handleUntilDone<C>(work: Work<C>, commit: FollowedCommit<C>): Sequence<boolean> {
  const { source, name, handle, attempts, pace, retryDelay = RETRY_DELAY_MS } = work
  const { handlers, core } = source
  const isSkipped = (): boolean => work.position.index >= commit.index
  const skipped$ = core.state$.pipe(filter(isSkipped))
  for (let factor = 1; ; factor = Math.min(2 * factor, MAX_RETRY_FACTOR)) {
    if (!(yield* awaitTurn(work, commit))) return false
    handlers.running.add(name)
    try {
      yield* settled((attempts.inHand = handle(commit)), skipped$)
      return !isSkipped()
    } catch (cause) {
      logFailure(work, commit.index, cause)
    } finally {
      handlers.running.delete(name)
    }
    if (attempts.isSuspect(commit)) yield* attempts.survive()
    yield* pace.pause(factor * retryDelay)
  }
}

/** Waits until the handler may begin. Returns `false` if an operator has skipped the commit. */
function* awaitTurn<C>(work: Work<C>, commit: FollowedCommit<C>): Sequence<boolean> {
  const { source, name, position, attempts, pace } = work
  const mayBegin = (state: State): boolean => takesPositions(state) && !source.handlers.isStopping
  for (;;) {
    if (pausedAt(source, name) === commit.index) reportPause(work, commit.index)
    yield* pace.until((state) => mayBegin(state) && pausedAt(source, name) !== commit.index)
    if (position.index >= commit.index) return false
    if (!attempts.isSuspect(commit)) return true
    try {
      yield* attempts.begin(commit.index)
      if (mayBegin(source.core.state)) return true
      yield* attempts.survive()
    } catch {
      yield* pace.pause(source.settings.heartbeat)
    }
  }
}

function reportPause<C>({ source, name }: Consumer<C>, index: Index): void {
  const message =
    `the consumer "${name}" pauses at entry ${index}: three leaders ended while they handled it. ` +
    `Correct the handler and call node.resumeConsumer('${name}'), or give up the commit with { skip: ${index} }`
  source.settings.notices.report('consumer-paused', message)
}

function logFailure<C>({ source, name }: Consumer<C>, index: Index, cause: unknown): void {
  const message = `the consumer "${name}" failed at entry ${index}, and repeats it until it succeeds: ${messageOf(cause)}`
  source.settings.notices.report('consumer-failed', message, cause)
}
