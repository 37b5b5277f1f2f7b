import {
  asyncScheduler,
  catchError,
  EMPTY,
  filter,
  map,
  NEVER,
  of,
  retry,
  Subscription,
  take,
  throwError,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { isRaftError } from 'rxraft'
import { Boundary, boundaryOf, IS_DEFAULT_TIMEOUT, linkDelays, LOGIN } from 'rxraft/internal'
import { randomName, runtime } from '../ambient.ts'
import { ifCoordinating } from '../checkMachine.ts'
import { PART, type Topic } from '../protocol.ts'
import { retryFailedChecks } from './failedChecks.ts'
import { explainRefusals } from './refusals.ts'
import { warnOnce } from './options.ts'
import { presenceOf, type Presences, type PresenceSource } from './presence.ts'
import { Takers } from './takers.ts'
import type { Target } from './target.ts'

/** What `coordinate` needs of a client of `rxraft/client`. */
export interface CoordinationClient {
  propose(command: unknown, options: { timeout: number }): Observable<{ readonly result: unknown }>
  query(query: unknown, options: { timeout: number }): Observable<unknown>
  watch(what: unknown, from?: number): Observable<{ readonly item: unknown }>
  announce?(what: unknown): void
}

/** Topics have no history, and count from here. A client opens watches with an index in bursts that a server can bear. */
const FIRST_EVENT = 1

const monotonicScheduler: SchedulerLike = {
  now: () => performance.now(),
  schedule: asyncScheduler.schedule.bind(asyncScheduler),
}

/** A report of death concerns a whole presence, so coordinators that differ in `needsProof` cannot share one. */
const presences: Record<'proven' | 'any', Presences> = { proven: new WeakMap(), any: new WeakMap() }

/** The options of `coordinate`, as the user has given them. */
interface Given {
  readonly crashTimeout?: number
  readonly timeout?: number
  readonly scheduler?: SchedulerLike
}

/** The cluster, as a client reaches it. */
export function clientTarget(client: CoordinationClient, given: Given): Target {
  const scheduler = given.scheduler ?? monotonicScheduler
  const boundary = boundaryOf(client) ?? new Boundary({ scheduler })
  const hasLogins = LOGIN in boundary
  const needsProof = given.crashTimeout === undefined
  const delay = given.timeout === undefined ? linkDelays.get(boundary) : undefined
  const within = (timeout: number) =>
    delay ? { timeout, [IS_DEFAULT_TIMEOUT]: true } : { timeout }
  const changes = (topic: Topic) => changesOf(client, topic, scheduler)
  return {
    // Deno asks for permission to read the name of the host.
    get label() {
      const host = runtime?.getBuiltinModule?.('node:os').hostname()
      return host === undefined ? 'client' : `${host}:${runtime?.pid}`
    },
    scheduler,
    boundary,
    presence: presenceOf(presences[needsProof ? 'proven' : 'any'], client, () =>
      presenceSource(client, needsProof, scheduler),
    ),
    stopped$: NEVER,
    rules: 0,
    delay: delay ?? (() => 0),
    monotonicNow: () => scheduler.now(),
    propose(command, timeout, login) {
      const options = login && hasLogins ? { [LOGIN]: login, ...within(timeout) } : within(timeout)
      return ifCoordinating(client, options, () =>
        boundary.inner(client, 'propose')([PART, command], options),
      ).pipe(map(({ result }) => result))
    },
    query: (query, timeout) =>
      ifCoordinating(client, within(timeout), () =>
        boundary.inner(client, 'query')([PART, query], within(timeout)),
      ),
    changes,
    askForTime: () =>
      changes({ type: 'time', name: '-' }).pipe(
        filter((time) => time !== null),
        take(1),
        filter((time) => typeof time === 'number'),
        // `allow` can refuse the topic.
        catchError(() => EMPTY),
      ),
    onStop: () => Subscription.EMPTY,
    // A client has no notices, so it writes to `stderr`.
    warn: (_, message) => warnOnce(message),
  }
}

const changesOf = (
  client: CoordinationClient,
  topic: Topic,
  scheduler: SchedulerLike,
): Observable<unknown> =>
  client.watch([PART, topic], FIRST_EVENT).pipe(
    // Another cluster has taken the servers' place. A topic needs no history, so it begins again.
    retry({
      delay: (error: unknown) =>
        isRaftError(error) && error.code === 'compacted' ? of(0) : throwError(() => error),
    }),
    retryFailedChecks(scheduler),
    map(({ item }) => item),
    explainRefusals,
  )

const presenceSource = (
  client: CoordinationClient,
  needsProof: boolean,
  scheduler: SchedulerLike,
): PresenceSource => ({
  process: randomName(),
  server: undefined,
  // No majority depends on a client.
  risk$: NEVER,
  takers: new Takers(),
  watch(process, isFirst) {
    const topic = { ...process, needsProof }
    // The leader may be busy or dead when this client dies.
    if (isFirst) client.announce?.([PART, topic])
    return client.watch([PART, topic]).pipe(
      retryFailedChecks(scheduler),
      map(({ item }) => item),
    )
  },
})
