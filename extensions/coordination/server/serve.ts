import {
  BehaviorSubject,
  defaultIfEmpty,
  endWith,
  filter,
  ignoreElements,
  merge,
  mergeWith,
  NEVER,
  observeOn,
  share,
  Subject,
  switchMap,
  take,
  takeUntil,
  tap,
  type Observable,
} from 'rxjs'
import { ConfigError } from 'rxraft'
import { boundaryOf, threadOf } from 'rxraft/internal'
import type { LogEvent, WatchSource } from 'rxraft/client/server'
import { wallClock } from '../ambient.ts'
import * as check from '../checks.ts'
import { CheckedClock } from '../client/clock.ts'
import { Takers } from '../client/takers.ts'
import { Observers } from '../observers.ts'
import {
  isForPart,
  PART,
  type Command,
  type Result,
  type Topic,
  type Trouble,
} from '../protocol.ts'
import { SETS_ON_REQUEST } from '../rules.ts'
import { compareClocks } from './clocks.ts'
import { DeathWatch } from './deaths.ts'
import { serverInThread } from './inThread.ts'
import { risks, type Risk } from './majority.ts'
import { ignoreError, readLocal, type CoordinationNode } from './node.ts'
import { ScheduleDriver } from './scheduleDriver.ts'
import { SCHEDULING, usesSchedules } from './scheduleUse.ts'
import { removeSurplus } from './surplus.ts'
import { Timekeeper } from './timekeeper.ts'
import { describeTroubles } from './troubles.ts'
import { reportHeap, upgradeOnRequest, upgradeRules } from './upgrade.ts'

/** Changes that wait for a slow client, at most. After more, the client reads the state again. */
const MAX_BUFFERED = 1024

export const topicKey = ({ type, name }: Topic): string => `${type}:${name}`

/** Follows the commits of a node until it stops: keeps the time, fires stored schedules, reports deaths, and notifies observers of topics. */
class Server {
  /** Emits when the node stops, and errors when it fails. */
  readonly stopped$: Observable<unknown>
  readonly #observers = new Observers<string, unknown>()
  readonly deaths: DeathWatch
  readonly takers = new Takers()
  /** Emits the time that most servers show, or nothing. */
  readonly time$: Observable<number>
  readonly #risk$ = new BehaviorSubject<Risk>(undefined)
  readonly risk$ = this.#risk$.asObservable()
  /** Those of the latest command. 0 stands for the rules of version 0.2. */
  readonly #rules$ = new BehaviorSubject(0)
  readonly #troubles$ = new Subject<Trouble>()
  readonly #timekeeper: Timekeeper
  readonly #schedules: ScheduleDriver
  readonly #wantedRules$ = new Subject<number>()
  readonly #scheduling$ = new Subject<void>()
  #hasAskedForRules = false

  constructor(private readonly node: CoordinationNode) {
    const deaths = (this.deaths = new DeathWatch(node))
    this.time$ = compareClocks(node)
    const checked = new CheckedClock({
      wall: () => wallClock(node),
      monotonic: () => node.scheduler.now(),
      majority$: this.time$,
      warn: (message) => node.tools.report('clock-outvoted', message),
    })
    const timekeeper = (this.#timekeeper = new Timekeeper(node, checked))
    const leader$ = ignoreError(node.leader$)
    const restored$ = ignoreError(node.restored$)
    this.stopped$ = node.leader$.pipe(ignoreElements(), endWith(true), share())
    leader$.pipe(endWith(undefined)).subscribe((leader) => {
      timekeeper.onLeader(leader)
      deaths.onLeader(leader)
    })
    leader$.pipe(filter(Boolean), take(1)).subscribe(() => deaths.onStart())
    restored$.subscribe(() => timekeeper.onRestore())
    merge(leader$.pipe(filter(Boolean)), restored$)
      .pipe(switchMap(() => readLocal(node, 'clock')))
      .subscribe((clock) => timekeeper.onRead(clock))
    restored$.subscribe(() => this.#observers.notifyAll(null))
    this.#schedules = new ScheduleDriver(node, checked)
    this.#startTasks(merge(leader$.pipe(filter(Boolean)), restored$))
    node.tools.reportUse('schedules', usesSchedules(node, merge(this.#scheduling$, restored$)))
    // The last lines must come while `trace$` is still open.
    const end$ = node.tools.ending$
    ignoreError(this.#troubles$.pipe(describeTroubles(node.scheduler, end$))).subscribe(
      ([code, message]) => node.tools.report(code, message),
    )
    // Each step is in `trace$`, so the filter comes first.
    const notices$ = ignoreError(
      node.trace$?.pipe(filter((trace) => trace.type === 'notice')),
    ).pipe(share())
    notices$.subscribe((notice) => deaths.onNotice(notice))
    ignoreError(risks(node, notices$).pipe(takeUntil(this.stopped$))).subscribe((risk) =>
      this.#risk$.next(risk),
    )
    ignoreError(node.commits$).subscribe((commit) => {
      if (!commit.ok) return
      for (const { command, result } of commit.nested ?? [commit]) {
        // An earlier release lets these commands reach the main part before `since`.
        if (!isForPart(command) || !isResult(result)) continue
        this.#noteRules(command[1] as Command, result, commit.isReplay === true)
        this.#onCommit(command[1] as Command, result)
        if (commit.isReplay !== true) result.troubles?.forEach((it) => this.#troubles$.next(it))
      }
    })
  }

  #startTasks(renewed$: Observable<unknown>): void {
    const { node } = this
    const tasks = [
      removeSurplus(node),
      this.#schedules.run(),
      renewed$.pipe(
        switchMap(() => this.#schedules.firstUse()),
        take(1),
        switchMap(() => reportHeap(node)),
      ),
      ...SETS_ON_REQUEST.map((rules) =>
        upgradeOnRequest(
          node,
          this.#rules$,
          this.#wantedRules$.pipe(filter((it) => it === rules)),
          rules,
        ),
      ),
    ]
    for (const task$ of tasks) ignoreError(task$.pipe(takeUntil(this.stopped$))).subscribe()
  }

  #noteRules(command: Command, { rules = 0 }: Result, isReplay: boolean): void {
    const isNew = rules !== this.#rules$.value
    if (isNew) this.#rules$.next(rules)
    const asked = command.type === 'release' && !isReplay && command.wantsRules
    if (typeof asked === 'number' && asked > rules) this.#wantedRules$.next(asked)
    // A command of the application switches the rules itself, and the seal must follow.
    if (isNew) this.#wantedRules$.next(rules)
    // A cluster that never uses coordination gets no entry of it.
    if (!this.#hasAskedForRules) {
      this.#hasAskedForRules = true
      ignoreError(upgradeRules(this.node, this.#rules$).pipe(takeUntil(this.stopped$))).subscribe()
    }
  }

  #onCommit(command: Command, { clock, changes = [] }: Result): void {
    const isSet = command.type === 'setSchedule' || command.type === 'setBoundedSchedule'
    if (isSet) this.#schedules.onSet()
    if (command.type === 'advanceSchedules') this.#schedules.onAdvance(command.follower)
    if (SCHEDULING.has(command.type)) this.#scheduling$.next()
    if (clock !== undefined) this.#timekeeper.onClock(clock)
    const origin = 'session' in command && command.session?.origin
    if (origin) this.deaths.onCommandOf(origin)
    const taker = command.type === 'add' && typeof command.taker === 'string' && command.taker
    for (const change of changes)
      this.#observers.notify(
        topicKey(change),
        (change.type === 'queue' && change.detail === true && taker) || change.detail,
      )
  }

  get rules(): number {
    return this.#rules$.value
  }

  /** Emits the detail of each change, and `null` if a snapshot may have hidden some. */
  changes(topic: Topic): Observable<unknown> {
    const changes$ =
      topic.type === 'time'
        ? this.time$.pipe(defaultIfEmpty(false), observeOn(this.node.scheduler), mergeWith(NEVER))
        : this.#observers.of(topicKey(topic))
    return changes$.pipe(takeUntil(this.stopped$))
  }
}

const isResult = (value: unknown): value is Result =>
  typeof value === 'object' && value !== null && 'value' in value

/** By the stream of commits, which a node shares with its wrappers, such as that of `traced`. */
const servers = new WeakMap<object, ReturnType<typeof serverInThread>>()

export function serverOf(node: CoordinationNode): ReturnType<typeof serverInThread> {
  const thread = threadOf(node)
  // What the server sees of a failure has not reached the application.
  const start = () => new Server(boundaryOf(node)?.innerOf(node) ?? node)
  if (!servers.has(node.commits$))
    servers.set(node.commits$, thread ? serverInThread(node, thread) : start())
  return servers.get(node.commits$)!
}

/** The server of a node, for `rxraft/thread`, which reaches its members by their names. It may change in any release. */
export const serverForThread = (node: CoordinationNode): object => serverOf(node)

/** What `serveCoordination` returns. */
export interface CoordinationServer {
  /** The option `watch` of `serveClients` and `serveWebSockets`. Throws `ConfigError` for other topics. */
  readonly watch: (what: unknown) => WatchSource<unknown> & { readonly from: number }
}

/**
 * Lets clients coordinate through this server. Call it on every server. It keeps the log's time until the node stops,
 * and proposes nothing while no timer runs.
 *
 * ```ts
 * serveClients(node, { cluster: 'shop', listen, allow, ...serveCoordination(node) }).subscribe()
 * ```
 */
export function serveCoordination(node: CoordinationNode): CoordinationServer {
  const server = serverOf(node)
  return {
    watch(what) {
      if (!isForPart(what)) throw new ConfigError('topic', what, `['${PART}', { type, name }]`)
      check.topic(what[1], 'topic')
      const topic = what[1] as Topic
      const changes$ = server.changes(topic)
      const source = { from: 1, ...sourceOf(changes$) }
      if (topic.type !== 'process') return source
      server.deaths.onReturn(topic.name)
      return {
        ...source,
        onHangUp(hangUp) {
          if (topic.needsProof !== true || hangUp?.isCertain !== false)
            server.deaths.onHangUp(topic.name)
        },
      }
    },
  }
}

/** Keeps no history: each connection begins with `null`, and its indexes only count the events. */
function sourceOf(changes: Observable<unknown>): WatchSource<unknown> {
  let buffered: unknown[] = [null]
  return {
    grown$: changes.pipe(
      tap((detail) => {
        if (buffered.push(detail) > MAX_BUFFERED) buffered = [null]
      }),
    ),
    read(from) {
      const items = buffered
        .splice(0, 16)
        .map((item, i): LogEvent<unknown> => ({ index: from + i, item }))
      return { items, next: from + items.length }
    },
  }
}
