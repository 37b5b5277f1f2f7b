import type { Subscription } from 'rxjs'
import { NotLeader, RaftError } from '../../../lib/protocol/errors.ts'
import { SessionExpired, type Session } from '../../../lib/protocol/requests/sessions.ts'
import type { Index, NodeId } from '../../../lib/protocol/types.ts'
import type { ProposalProgress, RequestId } from '../../../lib/types/node.ts'
import { isBounded } from '../checkers/clients/boundedStaleness.ts'
import type { Request, Response } from '../checkers/observation.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import type { Task } from '../time/eventHeap.ts'
import type { DeadlineMonitor } from '../deadlineMonitor.ts'
import type { SimulatedServer } from '../simulatedServer.ts'
import type { StoreNode, Written } from './store.ts'
import type { SimulatedCluster } from '../simulatedCluster.ts'

/** Ms until an operation is abandoned. */
const OPERATION_TIMEOUT_MS = 3_000
/** Probability that an operation starts at a random server. */
const RANDOM_SERVER_PROBABILITY = 0.3
/** Probability that this server is a voter. */
const VOTER_PROBABILITY = 0.5

/** Ms that a client waits for one server. */
const ATTEMPT_TIMEOUT_MS = 1_500
/** Ms that the server has for its response, by its own clock. */
const TIMEOUT_MS = 1_000

/** Probability that a request with an id is also sent to a second server, as an unreliable network might do. */
const DUPLICATE_PROBABILITY = 0.1

/** Result of one attempt. */
type AttemptResult =
  | { readonly type: 'done'; readonly response: Response }
  /** The request had no effect. */
  | { readonly type: 'retry'; readonly leader: NodeId | undefined }
  /** The request may have had an effect, or may have one later. */
  | { readonly type: 'unknown' }
  /** The same, but the session has expired, so that nobody can find out. */
  | { readonly type: 'expired' }

const UNKNOWN: AttemptResult = { type: 'unknown' }
const RETRY: AttemptResult = { type: 'retry', leader: undefined }

type WriteRequest = Exclude<Request, { type: 'get' }>

export interface ClientOptions {
  /** The first server to contact. Default: random. */
  readonly target?: NodeId
  /**
   * Whether commands get request ids, so that the client can repeat one with an unknown outcome. Default:
   * false.
   */
  readonly isPersistent?: boolean
}

/**
 * A client with one operation at a time. It contacts the server that it believes to be the leader, follows
 * redirects, and repeats requests that had no effect. It repeats others only with the same request id.
 */
export class Client {
  #target: NodeId
  readonly #isPersistent: boolean
  #session: Session | undefined
  #sequence = 0
  #index: Index = 0

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly chance: Prng,
    private readonly deadlines: DeadlineMonitor,
    { target, isPersistent = false }: ClientOptions = {},
  ) {
    this.#target = target ?? chance.pick(cluster.options.initialMembers)
    this.#isPersistent = isPersistent
  }

  /** Index of its last applied command. */
  get index(): Index {
    return this.#index
  }

  /** Performs an operation. Calls `done` within a few seconds. */
  ask(request: Request, done: (response: Response) => void): void {
    const { clock } = this.cluster
    const end = clock.now() + OPERATION_TIMEOUT_MS
    const hasId = this.#isPersistent && request.type !== 'get'
    let isOutcomeUnknown = false
    this.#sequence++
    // If clients always stayed with an old leader, they would never notice stale reads.
    if (this.chance.is(RANDOM_SERVER_PROBABILITY)) this.#target = this.#pickServer()
    // Any server can answer a get with a bound.
    if (isBounded(request)) this.#target = this.chance.pick(this.cluster.started).id
    const attempt = (): void => {
      const server = this.cluster.server(this.#target)!
      if (server.node === undefined) return onResult(RETRY)
      if (hasId && this.#session === undefined) return this.#openSession(server, onResult)
      if (hasId && this.chance.is(DUPLICATE_PROBABILITY)) {
        this.#sendDuplicate(request)
        // The duplicate may take effect, whatever happens to this request.
        isOutcomeUnknown = true
      }
      this.#attempt(server, request, onResult)
    }
    const onResult = (result: AttemptResult): void => {
      if (result.type === 'done') return done(result.response)
      isOutcomeUnknown ||= result.type !== 'retry'
      if (result.type === 'expired') this.#session = undefined
      const isLast = result.type === 'expired' || (isOutcomeUnknown && !hasId)
      const isOver = clock.now() >= end || isLast
      if (isOver) return done({ type: isOutcomeUnknown ? 'unknown' : 'failed' })
      const leader = result.type === 'retry' ? result.leader : undefined
      this.#target = leader ?? this.#pickServer()
      clock.after(this.chance.between(1, leader === undefined ? 60 : 5), attempt)
    }
    attempt()
  }

  /** Clients have an approximate idea of the members. */
  #pickServer(): NodeId {
    const { voters = [] } = this.cluster.membership.members ?? {}
    const isVoter = voters.length > 0 && this.chance.is(VOTER_PROBABILITY)
    return isVoter ? this.chance.pick(voters) : this.chance.pick(this.cluster.started).id
  }

  /**
   * Runs `act` at the server, unless it dies first. Calls `onResult` with its result, or with
   * `onTimeout` after the timeout.
   */
  #send(
    { node, clock }: SimulatedServer,
    onResult: (result: AttemptResult) => void,
    onTimeout: AttemptResult,
    act: (node: StoreNode, settle: (result: AttemptResult) => void) => void,
  ): void {
    const { clock: time } = this.cluster
    let task: Task | undefined
    const settle = (result: AttemptResult): void => {
      if (task === undefined) return
      time.cancel(task)
      task = undefined
      onResult(result)
    }
    task = time.after(ATTEMPT_TIMEOUT_MS, () => settle(onTimeout))
    // A paused server receives the request when it resumes, and never if it crashes first.
    clock.deliver(() => {
      if (node !== undefined) act(node, settle)
    })
  }

  #attempt(
    server: SimulatedServer,
    request: Request,
    onResult: (result: AttemptResult) => void,
  ): void {
    const { id, clock } = server
    const isRead = request.type === 'get'
    const requestId = this.#requestId()
    this.#send(server, onResult, isRead ? RETRY : UNKNOWN, (node, settle) => {
      const onResponse = this.deadlines.expect(
        `the response of ${id} to a ${request.type}`,
        clock,
        TIMEOUT_MS,
      )
      const subscription = isRead
        ? this.#get(server, node, request, settle)
        : this.#change(node, request, settle, requestId)
      // The server has to respond in time even if the client no longer waits.
      subscription.add(onResponse)
    })
  }

  #requestId(): RequestId | undefined {
    const session = this.#session
    return session === undefined ? undefined : { session, sequence: this.#sequence }
  }

  #openSession(server: SimulatedServer, onResult: (result: AttemptResult) => void): void {
    this.#send(server, onResult, RETRY, (node, settle) => {
      node.session().subscribe({
        next: (session) => {
          this.#session ??= session
          settle({ type: 'retry', leader: server.id })
        },
        error: (error: unknown) => settle(retry(error)),
      })
    })
  }

  /** Ignores the result. */
  #sendDuplicate(request: WriteRequest): void {
    const server = this.cluster.server(this.#pickServer())!
    const requestId = this.#requestId()
    this.#send(server, ignore, RETRY, (node, settle) => {
      this.#change(node, request, settle, requestId)
    })
  }

  #get(
    { clock }: SimulatedServer,
    node: StoreNode,
    { key, within, atLeast }: Extract<Request, { type: 'get' }>,
    settle: (result: AttemptResult) => void,
  ): Subscription {
    const asOf = within === undefined ? {} : { asOf: clock.when(clock.now() - within) }
    const options =
      within !== undefined
        ? { timeout: TIMEOUT_MS, consistency: { within } }
        : atLeast !== undefined
          ? { timeout: TIMEOUT_MS, consistency: { atLeast } }
          : { timeout: TIMEOUT_MS }
    return node.query(key, options).subscribe({
      next: (value) => settle({ type: 'done', response: { type: 'ok', value, ...asOf } }),
      // The server may have been removed without knowing it.
      error: (error: unknown) => settle(retry(error)),
    })
  }

  #change(
    node: StoreNode,
    request: WriteRequest,
    settle: (result: AttemptResult) => void,
    requestId: RequestId | undefined,
  ): Subscription {
    let last: ProposalProgress<Written> | undefined
    const options =
      requestId === undefined
        ? { timeout: TIMEOUT_MS }
        : { timeout: TIMEOUT_MS, request: requestId }
    return node.propose(request, options).subscribe({
      next: (progress) => (last = progress),
      error: (error: unknown) => settle(resultOf(error)),
      complete: () => {
        if (last?.type !== 'applied') return settle(RETRY)
        const { swapped } = last.result
        this.#index = Math.max(this.#index, last.index)
        settle({
          type: 'done',
          response: request.type === 'cas' ? { type: 'ok', swapped } : { type: 'ok' },
        })
      },
    })
  }
}

function resultOf(error: unknown): AttemptResult {
  if (error instanceof RaftError && error.outcome !== 'unknown') return retry(error)
  return error instanceof SessionExpired ? { type: 'expired' } : UNKNOWN
}

const ignore = (): void => undefined

const retry = (error: unknown): AttemptResult => ({
  type: 'retry',
  leader: error instanceof NotLeader ? error.leader : undefined,
})
