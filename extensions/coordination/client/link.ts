import {
  asapScheduler,
  asyncScheduler,
  catchError,
  concatMap,
  concatWith,
  defer,
  EMPTY,
  endWith,
  expand,
  reduce,
  filter,
  ignoreElements,
  tap,
  type OperatorFunction,
  identity,
  map,
  merge,
  NEVER,
  of,
  pipe,
  retry,
  share,
  type Subscription,
  takeUntil,
  throwError,
  timer,
  finalize,
  type MonoTypeOperatorFunction,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { isRaftError, type StopTask } from 'rxraft'
import { ANY_LOGIN, presentLogin, type Boundary, type CallLogin } from 'rxraft/internal'
import { afterPromises, isVirtual, wallClock, type Timed } from '../ambient.ts'
import { checkCommand, checkQuery } from '../checks.ts'
import { Observers } from '../observers.ts'
import {
  PART,
  type JobChange,
  type Command,
  type CommandType,
  type Portion,
  type Query,
  type QueryResult,
  type QueryType,
  type Result,
  type ResultOf,
  type Topic,
  type Topics,
} from '../protocol.ts'
import { SINCE, type Rule } from '../rules.ts'
import { topicKey } from '../server/serve.ts'
import { createAlarms } from './alarms.ts'
import { CheckedClock } from './clock.ts'
import { inSubscriberContext } from './context.ts'
import { CHECK_RETRY_DELAY, hasCheckFailed } from './failedChecks.ts'
import { lacksRequestedRule } from './refusals.ts'
import type { Presence } from './presence.ts'
import { RoundTrips } from './roundTrips.ts'
import { firstProbes, laterProbes, PROBE, quickProbes, untilUpgraded } from './rules.ts'
import type { Offer } from './takers.ts'
import type { Target } from './target.ts'
import { UpgradeAttempts } from './upgradeAttempts.ts'
import { createWindow } from './window.ts'

/** Milliseconds before a refused call is made again. */
export const RETRY_DELAY = 50
/** The same while a server is at its limit. */
const FULL_RETRY_DELAY = 1000
/** The same while the cluster waits for the version that brings coordination, as during a deploy. */
const PENDING_DELAY = 250
/** Commands of schedules and workers in flight. Thousands at once would delay renewals and heartbeats. */
const WINDOW = 128

/** A topic with subscribers. */
interface OpenTopic {
  /** By the id of a job; 0 in other topics. */
  readonly observers: Observers<number, unknown>
  /** Notifies the observers while it is subscribed to, and emits when the topic ends. */
  readonly ended$: Observable<unknown>
}

/** The cluster, whether this process is one of its servers or a client. */
export class Link {
  readonly scheduler: SchedulerLike
  readonly boundary: Boundary
  readonly #timed: Timed
  readonly stopped$: Observable<unknown>
  /** Completes at a time of the wall clock, or when that steps back. */
  readonly alarm: (time: number) => Observable<never>
  readonly clock: CheckedClock
  readonly roundTrips = new RoundTrips()
  readonly #topics = new Map<string, OpenTopic>()
  readonly #window = createWindow(WINDOW)
  readonly #attempts = new UpgradeAttempts()
  readonly presence: Presence
  /** Emits when the node stops or the client is closed, but never for a client whose watch of its process is refused. */
  readonly closed$: Observable<unknown>
  /** The cluster has at least these rules. 0 stands for those of version 0.2. */
  rules = 0
  /** The first commands wait for this. */
  #probed$: Observable<unknown> | undefined
  #isProbeAnswered = false
  /** By the rules that they ask for. */
  readonly #askingProbes: Record<number, Observable<Result>> = {}
  /** The latest refusal, while the machine has not reached the version that brings coordination. */
  #pending: Error | undefined

  constructor(
    private readonly target: Target,
    /** Milliseconds for a call that returns a promise. */
    readonly timeout: number,
    /** The rule that the first command briefly waits for. */
    rule: Rule,
  ) {
    this.scheduler = target.scheduler
    this.boundary = target.boundary
    // The option `scheduler` of `coordinate` may differ from that of the node.
    const isOfNode = target.scheduler === target.boundary.timing.scheduler
    this.#timed = { scheduler: this.scheduler, tools: isOfNode ? target.tools : undefined }
    this.alarm = createAlarms(this.#timed)
    this.clock = new CheckedClock({
      wall: () => this.wallClock(),
      monotonic: () => target.monotonicNow(),
      // Only a commit shows that a majority can answer.
      majority$: defer(() => this.deliver(PROBE)).pipe(concatMap(() => target.askForTime())),
      warn: (message) => this.warn('clock-outvoted', message),
    })
    this.stopped$ = target.stopped$
    this.presence = target.presence
    this.closed$ = this.presence.state$.pipe(filter((state) => state === 'closed'))
    if (target.rules >= SINCE[rule]) return
    const hasBegun = () => !this.isPending
    this.#probed$ = firstProbes(
      this.#probe(),
      Math.floor(timeout / 2),
      this.scheduler,
      hasBegun,
      SINCE[rule],
    )
  }

  /** False as long as the cluster may lack the rule. */
  allows(rule: Rule): boolean {
    return this.rules >= SINCE[rule]
  }

  /** No command has been sent, because the machine does not have coordination yet. */
  get isPending(): boolean {
    return this.#pending !== undefined
  }

  /** Emits when `timeout` has passed. */
  deadline(ms = this.timeout): Observable<unknown> {
    return defer(() => {
      const before = this.target.delay()
      return timer(ms, this.scheduler).pipe(
        map(() => this.target.delay() - before),
        concatMap((extension) => (extension > 0 ? this.deadline(extension) : of(true))),
      )
    })
  }

  /** The login of a client. A call that sends its command later must ask for it when it is made. */
  login(holder?: Subscription): CallLogin | undefined {
    return presentLogin(this.boundary, holder)
  }

  /** Applies a command once. */
  send<T extends CommandType>(
    command: Command<T> & { type: T },
    login = this.login(),
    ms = this.timeout,
  ): Observable<ResultOf<T>> {
    return defer(() => {
      checkCommand(command)
      if (this.presence.isNew) this.presence.open()
      if (this.#probed$ === undefined) return this.#propose(command, ms, login)
      const deadline = this.scheduler.now() + ms
      return this.#probed$.pipe(
        ms === Infinity ? identity : takeUntil(this.#failIfPending(ms)),
        concatMap(() => {
          // A cluster that had not formed yet still needs its chance before the next command.
          if (this.#isProbeAnswered) this.#probed$ = undefined
          return this.#propose(
            command,
            Math.max(ms / 2, Math.ceil(deadline - this.scheduler.now())),
            login,
          )
        }),
      )
    }) as Observable<ResultOf<T>>
  }

  #propose(command: Command, ms: number, login: CallLogin | undefined): Observable<unknown> {
    const sentAt = this.scheduler.now()
    return this.target.propose(command, ms, login).pipe(
      map((result) => {
        this.roundTrips.add(this.scheduler.now() - sentAt)
        return this.#noteRules(result).value
      }),
    )
  }

  /** Subscribes to a call once the cluster has the rule that it needs. */
  afterUpgrade<T>(call: Observable<T>, rule: Rule, probes?: Observable<Result>): Observable<T> {
    const wanted = SINCE[rule]
    return defer(() => {
      if (this.rules >= wanted) return call
      const probes$ =
        probes ?? laterProbes(this.#attempts.count(this.#probe(), wanted), this.scheduler)
      const failure$ = throwError(() => this.#attempts.errorAfter(this.timeout, rule))
      return untilUpgraded(probes$, this.deadline(), wanted).pipe(
        concatMap(() => (this.rules >= wanted ? call : failure$)),
      )
    })
  }

  /** Like `afterUpgrade`, for the rules that a cluster gets only when a call asks for them. */
  withRules<T>(call: Observable<T>, rule: Rule): Observable<T> {
    const wantsRules = SINCE[rule]
    const probes$ = (this.#askingProbes[wantsRules] ??= quickProbes(
      this.#attempts.count(this.#probe({ ...PROBE, wantsRules }), wantsRules),
      this.scheduler,
    ))
    const call$ = this.afterUpgrade(call, rule, probes$)
    return call$.pipe(
      catchError((error: unknown) => {
        if (!lacksRequestedRule(error)) throw error
        // The cluster was restored from a backup with earlier rules, or has begun anew.
        this.rules = SINCE.commandsOf03
        return call$
      }),
    )
  }

  /** Repeats a command until its task is done, and emits the sum of its counts. */
  sendAll(
    command: Command<'retryAll' | 'removeAll' | 'deleteQueue' | 'deleteLimit'>,
  ): Observable<number> {
    type Next = Portion & { upTo?: number }
    const login = this.login()
    const send = (rest?: object): Observable<Next> => this.send({ ...command, ...rest }, login)
    return this.afterUpgrade(send(), 'bulkChanges').pipe(
      expand(({ hasMore, upTo }) => (hasMore ? send({ upTo }) : EMPTY)),
      reduce((sum, { count }) => sum + count, 0),
    )
  }

  /** Sends a command until it has a result. For commands that do no harm if they are applied twice, or with another login. */
  deliver<T extends CommandType>(command: Command<T> & { type: T }): Observable<ResultOf<T>> {
    const isBulk = command.type === 'work' || command.type === 'fire' || command.type === 'schedule'
    return this.send<T>(command, ANY_LOGIN, Infinity).pipe(
      isBulk ? this.#window : identity,
      this.retryTransient(),
    )
  }

  query<T extends QueryType>(query: Query<T> & { type: T }): Observable<QueryResult<T>> {
    return defer(() => {
      checkQuery(query)
      return this.target.query(query, this.timeout)
    }) as Observable<QueryResult<T>>
  }

  /** Emits each change of a topic. `null` comes first, and whenever changes may be missing: read the state then. */
  changes<T extends keyof Topics>(topic: Topic<T>, jobId = 0): Observable<Topics[T] | null> {
    return defer(() => {
      const { observers, ended$ } = this.#topics.get(topicKey(topic)) ?? this.#open(topic)
      return merge(observers.of(jobId), of(null)).pipe(takeUntil(ended$))
    }) as Observable<Topics[T] | null>
  }

  /** Asks after each value. Values that arrive meanwhile share the next query. */
  #readLatest<T extends QueryType>(
    query: Query<T> & { type: T },
  ): OperatorFunction<unknown, QueryResult<T>> {
    return (source) =>
      defer(() => {
        let isQueued = false
        return source.pipe(
          filter(() => !isQueued && (isQueued = true)),
          concatMap(() => {
            isQueued = false
            return this.query<T>(query).pipe(this.retryTransient())
          }),
        )
      })
  }

  retryTransient<T>(): MonoTypeOperatorFunction<T> {
    return retry({
      delay: (error: unknown) => {
        if (isFull(error)) return timer(FULL_RETRY_DELAY, this.scheduler)
        if (hasCheckFailed(error)) return timer(CHECK_RETRY_DELAY, this.scheduler)
        return isTransient(error) ? timer(RETRY_DELAY, this.scheduler) : throwError(() => error)
      },
    })
  }

  /** For the streams of users: completes when the node stops or the client is closed, and emits in their context. */
  untilStopped<T>(): MonoTypeOperatorFunction<T> {
    return (source) =>
      inSubscriberContext(
        source.pipe(completeAtStop, this.stopped$ === NEVER ? identity : takeUntil(this.stopped$)),
      )
  }

  /** For a stream that only shows the state: it also completes when a stop may be waiting for its response. */
  asView<T>(): MonoTypeOperatorFunction<T> {
    const end$ = this.target.tools?.viewEnd$
    return pipe(end$ === undefined ? identity : takeUntil<T>(end$), this.untilStopped<T>())
  }

  /** A view that asks after each change. A stop refuses or ends that query, so the last answer comes from this server's state. */
  viewOf<T extends QueryType>(
    query: Query<T> & { type: T },
  ): OperatorFunction<unknown, QueryResult<T>> {
    const { tools } = this.target
    return (changes$) =>
      defer(() => {
        // Before its first answer, this server may still be replaying its log.
        let hasAnswer = false
        const last$ = defer(() => {
          const hasFailed = this.boundary.refusal({})?.cause !== undefined
          return hasAnswer && !hasFailed && tools ? tools.askMachine([PART, query]) : EMPTY
        }).pipe(completeAtStop) as Observable<QueryResult<T>>
        return changes$.pipe(
          this.#readLatest<T>(query),
          tap(() => (hasAnswer = true)),
          this.asView(),
          concatWith(inSubscriberContext(last$)),
        )
      })
  }

  /** Offers the next job to a waiting worker of this process. Its result waits for promises, which virtual time does not run. */
  offerJob(queue: string): Offer | undefined {
    const sendsAtOnce = this.#probed$ === undefined
    if (!sendsAtOnce || isVirtual(this.#timed) || afterPromises === undefined) return undefined
    return this.presence.takers.offer(queue)
  }

  /** Registers a task with the stop of the node, which logs `title` if the task is late. A client has no such stop. */
  onStop(task: StopTask, title?: string): Subscription {
    return this.target.onStop(Object.assign(task, { title }))
  }

  atEndOfTurn(work: () => void): void {
    const { scheduler } = this
    // `testScheduler.run()` has an `asapScheduler` of its own.
    const isFlushed = scheduler !== asyncScheduler && isVirtual(this.#timed)
    ;(isFlushed ? scheduler : asapScheduler).schedule(work)
  }

  wallClock(): number {
    return wallClock(this.#timed)
  }

  warn(code: string, message: string): void {
    this.target.warn(code, message)
  }

  #probe(probe = PROBE): Observable<Result> {
    return defer(() => this.target.propose(probe, Infinity, ANY_LOGIN)).pipe(
      retry({
        delay: (error: Error) => {
          this.#pending = isPending(error) ? error : undefined
          return this.#pending ? timer(PENDING_DELAY, this.scheduler) : throwError(() => error)
        },
      }),
      map((result) => {
        this.#pending = undefined
        this.#isProbeAnswered = true
        return this.#noteRules(result)
      }),
    )
  }

  #failIfPending(ms: number): Observable<never> {
    return timer(ms, this.scheduler).pipe(
      concatMap(() => (this.#pending ? throwError(() => this.#pending) : EMPTY)),
    )
  }

  #noteRules(result: unknown): Result {
    const { rules = 0 } = result as Result
    if (rules > this.rules) {
      this.rules = rules
      this.presence.open()
    }
    return result as Result
  }

  /** All subscribers of a topic share one request. */
  #open(topic: Topic): OpenTopic {
    const observers = new Observers<number, unknown>()
    const ended$ = this.target.changes(topic).pipe(
      tap((change) => {
        if (change === null) observers.notifyAll(null)
        else observers.notify(topic.type === 'job' ? (change as JobChange).id : 0, change)
      }),
      ignoreElements(),
      endWith(true),
      finalize(() => this.#topics.delete(topicKey(topic))),
      share(),
    )
    this.#topics.set(topicKey(topic), { observers, ended$ })
    return { observers, ended$ }
  }
}

const isTransient = (error: unknown): boolean =>
  isRaftError(error) && (error.retryable || error.code === 'session-expired')

/** A server refuses the commands of a part before its `since` in this way. */
const isPending = (error: unknown): boolean =>
  isRaftError(error) && error.code === 'command-failed' && error.retryable

const isFull = (error: unknown): boolean =>
  isRaftError(error) &&
  (error.code === 'no-space' ? !error.retryable : 'kind' in error && error.kind === 'over-limit')

const isStop = (error: unknown): boolean =>
  isRaftError(error) &&
  (error.code === 'closed' || (error.code === 'stopped' && error.cause === undefined))

const completeAtStop = <T>(source$: Observable<T>): Observable<T> =>
  source$.pipe(catchError((error: unknown) => (isStop(error) ? EMPTY : throwError(() => error))))
