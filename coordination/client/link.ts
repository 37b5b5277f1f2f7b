import {
  asapScheduler,
  asyncScheduler,
  catchError,
  concatMap,
  defer,
  EMPTY,
  endWith,
  filter,
  ignoreElements,
  tap,
  type OperatorFunction,
  identity,
  map,
  merge,
  NEVER,
  of,
  retry,
  share,
  takeUntil,
  throwError,
  timeout,
  timer,
  finalize,
  VirtualTimeScheduler,
  type MonoTypeOperatorFunction,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { ConfigError, isRaftError, Timeout } from 'rxraft'
import { checkCommand, checkQuery } from '../checks.ts'
import { Observers } from '../observers.ts'
import {
  PART,
  type JobChange,
  type Command,
  type CommandType,
  type Query,
  type QueryResult,
  type QueryType,
  type Result,
  type ResultOf,
  type Topic,
  type Topics,
} from '../protocol.ts'
import { submitTo, type CoordinationNode } from '../server/node.ts'
import { serverOf, topicKey } from '../server/serve.ts'

/** What `coordinate` needs of a client of `rxraft/client`. */
export interface CoordinationClient {
  propose(command: unknown, options: { timeout: number }): Observable<{ readonly result: unknown }>
  query(query: unknown, options: { timeout: number }): Observable<unknown>
  watch(what: unknown): Observable<{ readonly item: unknown }>
}

/** Milliseconds before a refused call is made again. */
const RETRY_DELAY = 50

const monotonicScheduler: SchedulerLike = {
  now: () => performance.now(),
  schedule: asyncScheduler.schedule.bind(asyncScheduler),
}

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
  /** Emits when the node stops. A closed client shows that by its errors. */
  readonly stopped$: Observable<unknown>
  readonly #topics = new Map<string, OpenTopic>()

  constructor(
    private readonly target: CoordinationNode | CoordinationClient,
    /** Milliseconds for a call that returns a promise. */
    readonly timeout: number,
    scheduler?: SchedulerLike,
  ) {
    this.scheduler = scheduler ?? ('submit' in target ? target.scheduler : monotonicScheduler)
    this.stopped$ = 'submit' in target ? serverOf(target).stopped$ : NEVER
  }

  /** Applies a command once. */
  send<T extends CommandType>(
    command: Command<T> & { type: T },
    ms = this.timeout,
  ): Observable<ResultOf<T>> {
    return defer(() => {
      checkCommand(command)
      return this.#propose(command, ms)
    }).pipe(map((result) => (result as Result<T>).value))
  }

  /** Sends a command until it has a result. For commands that do no harm if they are applied twice. */
  deliver<T extends CommandType>(command: Command<T> & { type: T }): Observable<ResultOf<T>> {
    return this.send<T>(command, Infinity).pipe(this.retryTransient())
  }

  query<T extends QueryType>(query: Query<T> & { type: T }): Observable<QueryResult<T>> {
    return defer(() => {
      checkQuery(query)
      return this.target.query([PART, query], { timeout: this.timeout }).pipe(explainOldServer)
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
  readLatest<T extends QueryType>(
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
      delay: (error: unknown) =>
        isTransient(error) ? timer(RETRY_DELAY, this.scheduler) : throwError(() => error),
    })
  }

  /** Completes when the node stops or the client is closed. */
  untilStopped<T>(): MonoTypeOperatorFunction<T> {
    return (source) =>
      source.pipe(
        catchError((error: unknown) => (isStop(error) ? EMPTY : throwError(() => error))),
        takeUntil(this.stopped$),
      )
  }

  atEndOfTurn(work: () => void): void {
    const { scheduler } = this
    ;(scheduler instanceof VirtualTimeScheduler ? scheduler : asapScheduler).schedule(work)
  }

  /** Milliseconds since 1970; in virtual time, since its beginning. */
  wallClock(): number {
    const { scheduler } = this
    return (scheduler instanceof VirtualTimeScheduler ? scheduler : asyncScheduler).now()
  }

  #propose(command: Command, ms: number): Observable<unknown> {
    const { target, scheduler } = this
    if (!('submit' in target)) {
      return target.propose([PART, command], { timeout: ms }).pipe(
        map(({ result }) => result),
        explainOldServer,
      )
    }
    const fail = () => throwError(() => new Timeout(ms, 'unknown'))
    return submitTo(target, command).pipe(
      ms === Infinity ? identity : timeout({ first: ms, scheduler, with: fail }),
    )
  }

  /** All subscribers of a topic share one request. */
  #open(topic: Topic): OpenTopic {
    const { target } = this
    const observers = new Observers<number, unknown>()
    const changes$ =
      'submit' in target
        ? serverOf(target).changes(topic)
        : target.watch([PART, topic]).pipe(
            map(({ item }) => item),
            explainOldServer,
          )
    const ended$ = changes$.pipe(
      tap((change) => {
        if (change === null) observers.notifyAll(null)
        else observers.notify(topic.type === 'job' ? (change as JobChange).id : 0, change)
      }),
      ignoreElements(),
      endWith(true),
      catchError((error: unknown) => throwError(() => explainWatchError(error))),
      finalize(() => this.#topics.delete(topicKey(topic))),
      share(),
    )
    this.#topics.set(topicKey(topic), { observers, ended$ })
    return { observers, ended$ }
  }
}

const isTransient = (error: unknown): boolean =>
  isRaftError(error) && (error.retryable || error.code === 'session-expired')

const isStop = (error: unknown): boolean =>
  isRaftError(error) &&
  (error.code === 'closed' || (error.code === 'stopped' && error.cause === undefined))

const explainWatchError = (error: unknown): unknown =>
  isRaftError(error) && error.message.includes('no topics to watch')
    ? new ConfigError(
        'watch of serveClients',
        undefined,
        'serveCoordination(node).watch on every server',
      )
    : error

/** How `rxraft serve` of version 0.1.0 refuses commands, queries and topics of coordination. */
const KEYS_ONLY = /a key should be a text|should be 'get' or 'list'|a prefix should be a string/

const explainOldServer = catchError<unknown, never>((error: unknown) => {
  if (!isRaftError(error) || !KEYS_ONLY.test(error.message)) throw error
  throw new ConfigError('the version of rxraft serve', '0.1', '0.2 or later on every member')
})
