import {
  distinctUntilChanged,
  map,
  Observable,
  takeUntil,
  type Subscriber,
  type Unsubscribable,
} from 'rxjs'
import type { Codec } from '../../../lib/codec.ts'
import { Overloaded, Timeout, type RaftError } from '../../../lib/protocol/errors.ts'
import { REQUEST } from '../protocol/codes.ts'
import { InvalidRequest, ServerError } from '../protocol/errors.ts'
import type { CallTimeout } from './callTimeouts.ts'
import type { ConnectionWaiter } from './connectionWaiters.ts'
import { describeServers } from './describeServers.ts'
import type { RequestRouter } from './requestRouter.ts'
import type { ServerConnection } from './serverConnection.ts'
import { notConnected } from './timeoutError.ts'
import { isTokenReplaced } from './tokenSource.ts'

interface Context {
  readonly router: RequestRouter
  readonly values: Codec<unknown>
  /** How long a live query may be without a server. */
  readonly timeout: CallTimeout
  /** Whether a check that throws or hangs counts as an outage. */
  readonly waitsForChecks: boolean
}

interface Answer {
  readonly bytes: Uint8Array
  /** The count of the login that has got it. */
  readonly login: number
}

/** Emits the answer to a question, and then each one that differs, from any server that is up to date. */
export function liveQuery<A>(
  context: Context,
  question: Uint8Array,
  isEqual?: (a: A, b: A) => boolean,
): Observable<A> {
  const decode = ({ bytes }: Answer) => context.values.decode(bytes) as A
  return new Observable<Answer>((subscriber) => {
    const subscription = new LiveSubscription(context, question, subscriber)
    subscriber.add(subscription)
    subscription.connect()
  }).pipe(
    // It keeps the bytes, because a subscriber may change its answer.
    distinctUntilChanged((a, b) =>
      // `isEqual` may compare only a version, and must not leave the former user's answer on the page.
      typeof isEqual === 'function' && a.login === b.login
        ? isEqual(decode(a), decode(b))
        : isSameBytes(a.bytes, b.bytes),
    ),
    map(decode),
    takeUntil(context.router.closed$),
  )
}

const isSameBytes = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && a.every((byte, i) => byte === b[i])

class LiveSubscription implements ConnectionWaiter, Unsubscribable {
  readonly canWait = true
  /** The servers that have refused since the last answer, the latest one last. */
  readonly #refusals = new Map<ServerConnection, RaftError>()
  /** Set while no server answers. */
  #deadline: Unsubscribable | undefined
  #stopWaiting: (() => void) | undefined
  #stopAttempt: (() => void) | undefined

  constructor(
    private readonly context: Context,
    private readonly question: Uint8Array,
    private readonly subscriber: Subscriber<Answer>,
  ) {}

  connect(): void {
    if (this.subscriber.closed) return
    const { router, timeout } = this.context
    this.#deadline ??= timeout.deadlines.set(timeout.ms, this)
    this.#stopWaiting = router.waitForConnection(this)
  }

  onConnection(preferred: ServerConnection): void {
    if (this.subscriber.closed) return
    const server = this.#choose(preferred)
    if (server === undefined) return this.#connectLater()
    const id = server.send({
      bytes: this.question,
      write: (writer, id) => {
        writer.item(REQUEST.liveQuery, id, 0)
        writer.writeBytes(this.question)
      },
      received: (bytes) => {
        this.#deadline?.unsubscribe()
        this.#deadline = undefined
        this.#refusals.clear()
        server.write({ write: (writer) => writer.item(REQUEST.more, id, 0) }, id)
        this.subscriber.next({ bytes: bytes.slice(), login: this.context.router.loginChange.count })
      },
      mayRenew: () => ![...this.#refusals.values()].some(isTokenReplaced),
      failed: (error) => {
        const isOutage =
          this.context.waitsForChecks && error instanceof InvalidRequest && error.hasCheckFailed
        if (!error.retryable && !isFromWitness(error) && !isOutage) return this.fail(error)
        this.#refusals.delete(server)
        this.#refusals.set(server, error)
        this.#connectLater(error)
        if (error.code === 'overloaded') server.onNoRoom(error)
      },
      isUrgent: () => this.#deadline !== undefined,
      dropped: () => this.connect(),
    })
    this.#stopAttempt = () => server.cancel(id)
  }

  onDeadline(): void {
    const { router, timeout } = this.context
    const refusal = [...this.#refusals.values()].at(-1)
    if (refusal instanceof Overloaded) return this.fail(refusal)
    if (!router.pool.isConnected) return this.fail(notConnected(router.pool, timeout.ms))
    const reason = describeServers(
      router.pool.servers,
      (server) => this.#refusals.get(server)?.message,
    )
    this.fail(new Timeout(timeout.ms, 'none', reason))
  }

  fail(error: RaftError): void {
    this.subscriber.error(error)
  }

  complete(): void {
    this.subscriber.complete()
  }

  unsubscribe(): void {
    this.#deadline?.unsubscribe()
    this.#stopWaiting?.()
    this.#stopAttempt?.()
  }

  /** Tries the servers in turn, so that one that keeps refusing does not hide the others. */
  #choose(preferred: ServerConnection): ServerConnection | undefined {
    const untried = [preferred, ...this.context.router.pool.servers].filter(
      (server) => !this.#refusals.has(server),
    )
    return [...untried, ...this.#refusals.keys()].find(({ isOpen }) => isOpen)
  }

  #connectLater(refusal?: RaftError): void {
    this.#stopAttempt = this.context.router.schedule(() => this.connect(), refusal)
  }
}

const isFromWitness = (error: RaftError): boolean =>
  error instanceof ServerError && error.kind === 'no-state'
