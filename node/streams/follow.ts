import {
  defer,
  delayWhen,
  EMPTY,
  endWith,
  finalize,
  fromEvent,
  ignoreElements,
  interval,
  merge,
  NEVER,
  of,
  takeUntil,
  takeWhile,
  type Observable,
} from 'rxjs'
import type { Index } from '../../lib/protocol/types.ts'
import type { RunningHandler } from '../stop/runningHandler.ts'
import { POLL_MS } from '../stop/work.ts'
import { withFixedOption } from '../calls/reads/fixedQuery.ts'
import { checkFollow } from './checks.ts'
import { cursorOf, isOfThisCluster, parseCursor, type Cursor } from './cursors.ts'
import { createFeed, isReader, isRemote } from './feed.ts'
import { readView } from './readView.ts'
import { LogPages, resumableAfter } from './pages.ts'
import { reaches } from './reaches.ts'
import { lastOf, sequence, settled, type Output, type Sequence } from './sequence.ts'
import { canRead, isReadable, isRepairedAfter, Pace, whileRunning, type Source } from './source.ts'
import type {
  Feed,
  FollowedCommit,
  FollowEvent,
  FollowOptions,
  Reset,
} from '../../lib/types/streams.ts'

type Options = FollowOptions & { readonly query?: unknown }

const INDEX_AS_CURSOR =
  'follow() begins with a reset, because a plain index in `after` may be that of another cluster. To continue where you were, save `event.cursor` in place of `event.index`'

/** Implements `node.follow`. */
export function follow<S, C>(source: Source<C>, given: Options = {}): Feed<FollowEvent<S, C>> {
  checkFollow(given)
  const options = withFixedOption(given)
  return createFeed((handle) =>
    defer(() => {
      let follower: LogFollower<S, C> | undefined
      const catchUp$ = defer(() => follower?.whenCaughtUp() ?? EMPTY)
      const viewEnd$ = source.handlers.viewEnd$.pipe(
        delayWhen(() => catchUp$.pipe(endWith(true))),
        delayWhen(() => follower?.handler?.ended$.pipe(endWith(true)) ?? of(true)),
      )
      return sequence<FollowEvent<S, C>>((output) =>
        (follower = new LogFollower(source, options, handle, output)).run(),
      ).pipe(
        whileRunning(source),
        takeUntil(merge(aborted(options.signal), viewEnd$)),
        finalize(source.views.add(catchUp$)),
        finalize(() => follower?.handler?.end()),
      )
    }),
  )
}

const aborted = (signal: AbortSignal | undefined): Observable<unknown> =>
  signal === undefined ? NEVER : defer(() => (signal.aborted ? of(0) : fromEvent(signal, 'abort')))

/** One subscription. It reads new commits from the log, like old ones, so there is no seam between them. */
class LogFollower<S, C> {
  readonly #pace: Pace
  readonly #pages: LogPages<C>
  readonly #after: Cursor | undefined
  /** The last entry that the subscriber has. */
  #position: Index
  #awaitsSubscriber = false
  /** Set while a stop would wait for the event in hand. */
  handler: RunningHandler | undefined

  constructor(
    private readonly source: Source<C>,
    private readonly options: Options,
    private readonly handle: (event: FollowEvent<S, C>) => unknown,
    private readonly output: Output<FollowEvent<S, C>>,
  ) {
    this.#pace = new Pace(source)
    this.#pages = new LogPages(source, options.includeFailed === true)
    this.#after = options.after === undefined ? undefined : parseCursor(options.after)
    this.#position = this.#after?.index ?? Infinity
  }

  *run(): Sequence {
    yield* this.#pace.untilApplied(0)
    if (!(yield* this.#reachesPosition())) yield* this.#reset()
    while (!this.output.closed) {
      yield* this.#pace.untilApplied(this.#position + 1)
      yield* this.#nextPage()
    }
  }

  /** Completes when the subscriber has all that is applied by now, or holds up the feed: it may never ask again. */
  whenCaughtUp(): Observable<never> {
    const { dispatcher, settings } = this.source
    if (!canRead(dispatcher, 0)) return EMPTY
    const { appliedIndex } = dispatcher.state
    let polledAt: Index | undefined
    const lags = (): boolean => {
      // The boundary makes even the fastest loop wait for a turn now and then.
      const isMoving =
        !this.#awaitsSubscriber || (isReader(this.handle) && polledAt !== this.#position)
      polledAt = this.#position
      const isBehind = polledAt < appliedIndex || polledAt === Infinity
      return isBehind && isMoving && !this.output.closed && canRead(dispatcher, 0)
    }
    if (!lags()) return EMPTY
    return interval(POLL_MS, settings.scheduler).pipe(takeWhile(lags), ignoreElements())
  }

  /** The position may come from a server that is ahead of this one, or from another cluster. */
  *#reachesPosition(): Sequence<boolean> {
    const { source } = this
    const { state } = source.dispatcher
    if (this.#after === undefined) return false
    if (!isOfThisCluster(this.#after, state)) {
      if (!String(this.options.after).includes(':'))
        source.settings.notices.report('index-as-cursor', INDEX_AS_CURSOR)
      return false
    }
    const { index } = this.#after
    // The subscriber may have what this server had wrong before its start.
    if (index > 0 && index < state.comparison.repairedBefore) return false
    if (index <= state.appliedIndex) return true
    const isReached = yield* lastOf(reaches(source, index))
    yield* this.#pace.untilApplied(0)
    return isReached
  }

  *#nextPage(): Sequence {
    const { source, output } = this
    if (isRepairedAfter(source, this.#position)) return yield* this.#reset()
    if (resumableAfter(source, this.#position) > this.#position) return yield* this.#reset()
    const page = this.#pages.read(this.#position)
    if (page.needsReset) return yield* this.#reset()
    for (const commit of page.commits) {
      if (isRemote(this.handle)) this.#pace.restart()
      if (this.#pace.isPauseDue) yield* this.#pace.pause()
      if (output.closed || !isReadable(source.dispatcher.state)) return
      if (isRepairedAfter(source, this.#position)) return
      yield* this.#emit(commit)
    }
    this.#position = page.last
  }

  *#reset(): Sequence {
    const { index, state } = yield* readView(this.source, this.#pace, this.options)
    this.#pages.reset()
    yield* this.#emit({ type: 'reset', index, state: state as S })
  }

  *#emit(found: Reset<S> | FollowedCommit<C>): Sequence {
    const { handle } = this
    const event = found as FollowEvent<S, C> & { cursor: string }
    event.cursor = cursorOf(this.source.dispatcher.state.cluster.identity, found.index)
    this.#awaitsSubscriber = true
    yield* isReader(handle) ? settled(() => handle(event)) : this.#callHandler(event)
    this.#awaitsSubscriber = false
    this.#position = event.index
    this.output.next(event)
    this.handler?.end()
    this.handler = undefined
  }

  *#callHandler(event: FollowEvent<S, C>): Sequence {
    const { handle } = this
    const { handlers } = this.source
    if (!handlers.mayFollow) yield* this.#pace.until(() => handlers.mayFollow)
    this.handler = handlers.beginFollowing()
    yield* settled(() => handle(event))
  }
}
