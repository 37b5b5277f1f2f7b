import {
  asapScheduler,
  audit,
  asyncScheduler,
  catchError,
  combineLatest,
  concat,
  defer,
  distinctUntilChanged,
  EMPTY,
  filter,
  ignoreElements,
  map,
  merge,
  NEVER,
  of,
  scheduled,
  share,
  skipWhile,
  Subject,
  take,
  takeUntil,
  tap,
  endWith,
  type Observable,
  type Subscription,
} from 'rxjs'
import type { Notice, Trace } from 'rxraft'
import { VERSION } from '../version.ts'
import type { AnyNode } from '../anyNode.ts'
import { foldReport, NO_HISTORY, wholeReport, type ServerHistory } from './overview.ts'
import { commitsBySecond, type NamesOf } from './recording/commits.ts'
import { elections } from './recording/elections.ts'
import { eventsBetween, noticeEvents } from './recording/events.ts'
import { watchFacts, type FactSources } from './recording/facts.ts'
import { watchSizes } from './recording/sizes.ts'
import type { Facts, Report, RoleSince } from './report.ts'
import { latestOf } from '../currentStatus.ts'

const MINUTE = 60_000

export interface RecordingOptions extends FactSources {
  readonly namesOf: NamesOf
  /** Puts the message of a notice into the words of the program. */
  readonly formatNotice?: (notice: Notice) => string
  readonly host?: Facts['host']
  /** Emits when an operator stops this server. */
  readonly stop$?: Observable<unknown> | undefined
}

/** What a report adds to the ones before it. */
type Change = Omit<Report, 'at' | 'since'>

/**
 * Remembers the last 15 minutes of this server. Create it before the node connects, or it misses
 * events.
 */
export class Recording {
  readonly #changes$ = new Subject<Report>()
  #history: ServerHistory = { ...NO_HISTORY, since: Date.now() }

  constructor(private readonly options: RecordingOptions) {}

  /** Counting keys and files takes time, so it runs only while somebody looks. */
  readonly #measuring$ = defer(() => watchSizes(this.options)).pipe(
    map((facts) => changedIn(this.#history.facts, facts)),
    filter((facts) => Object.keys(facts).length > 0),
    tap((facts) => this.#add({ facts })),
    ignoreElements(),
    takeUntil(this.#changes$.pipe(ignoreElements(), endWith(undefined))),
    share(),
  )

  /** Emits everything that this server remembers, and then what changes. Completes when it stops. */
  readonly reports$: Observable<Report> = defer(() =>
    concat(of(wholeReport(this.#history, Date.now())), merge(this.#changes$, this.#measuring$)),
  )

  /** Records until it is unsubscribed. */
  start(): Subscription {
    const { node, cluster, data, host, namesOf, stop$ = NEVER } = this.options
    const { since: at } = this.#history
    this.#add({
      facts: {
        id: node.id,
        cluster,
        ...(data && { data }),
        ...(host && { host }),
        isReplica: node.waiting$ !== undefined,
        version: VERSION,
        startedAt: at,
      },
      roles: [{ at, role: 'follower', term: 0, leader: undefined }],
      events: [{ type: 'started', at, version: VERSION }],
    })
    const step$ = node.trace$.pipe(
      filter(isStep),
      map(({ step }) => step),
      share(),
    )
    const notice$ = node.trace$.pipe(
      filter((trace) => trace.type === 'notice'),
      share(),
    )
    // The election of a server that leads already was not seen.
    const hasLed = latestOf(node.role$)?.role === 'leader'
    return merge(
      rolesOf(node).pipe(map((role): Change => ({ roles: [role] }))),
      step$.pipe(
        skipWhile(({ state }) => hasLed && state.role.type === 'leader'),
        elections(Date.now),
      ),
      step$.pipe(
        commitsBySecond(() => this.#commitsInMinute(), asyncScheduler, namesOf),
        map((commits): Change => ({ commits: [commits] })),
      ),
      watchFacts(this.options, step$, notice$).pipe(map((facts) => this.#changeTo(facts))),
      noticeEvents(notice$, this.options.formatNotice).pipe(
        map((event): Change => ({ events: [event] })),
      ),
      stop$.pipe(
        take(1),
        map((): Change => ({ events: [{ type: 'stopped', at: Date.now() }] })),
      ),
    )
      .pipe(
        // The server reports the failure of its node itself.
        catchError(() => EMPTY),
        tap({ finalize: () => this.#changes$.complete() }),
      )
      .subscribe((change) => this.#add(change))
  }

  #add(change: Change): void {
    const report = { at: Date.now(), ...change }
    this.#history = foldReport(this.#history, report)
    this.#changes$.next(report)
  }

  #changeTo(facts: Partial<Facts>): Change {
    const before = this.#history.facts
    const events = eventsBetween(before, facts, Date.now())
    return { facts: changedIn(before, facts), ...(events.length > 0 && { events }) }
  }

  #commitsInMinute(): number {
    const from = Date.now() - MINUTE
    let count = 0
    for (let i = this.#history.commits.length - 1; i >= 0; i--) {
      const commits = this.#history.commits[i]!
      if (commits.at < from) break
      count += commits.count
    }
    return count
  }
}

const isStep = (trace: Trace): trace is Extract<Trace, { type: 'step' }> => trace.type === 'step'

/** Emits when the role, the term or the leader changes. */
const rolesOf = ({ role$, leader$ }: Pick<AnyNode, 'role$' | 'leader$'>): Observable<RoleSince> =>
  combineLatest([role$, leader$]).pipe(
    // Both change in the same turn.
    audit(() => scheduled([undefined], asapScheduler)),
    map(([{ role, term }, leader]): RoleSince => ({
      at: Date.now(),
      role: role === 'precandidate' ? 'candidate' : role,
      term,
      leader: leader?.id,
    })),
    distinctUntilChanged((a, b) => a.role === b.role && a.term === b.term && a.leader === b.leader),
  )

function changedIn(before: Partial<Facts>, now: Partial<Facts>): Partial<Facts> {
  const isNew = ([name, value]: [string, unknown]): boolean =>
    JSON.stringify(value) !== JSON.stringify(before[name as keyof Facts])
  return Object.fromEntries(Object.entries(now).filter(isNew))
}
