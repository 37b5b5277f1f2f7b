import { interval, Subject, Subscription } from 'rxjs'
import { Overloaded, Timeout, type RaftError } from '../../../lib/protocol/errors.ts'
import type { Deadlines } from '../../../lib/support/deadlines.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import type { ConnectionFailure } from '../../net/failure.ts'
import { MAX_MISSED_PINGS } from '../../net/keepAlive.ts'
import { REQUEST } from '../protocol/codes.ts'
import { ClientClosed, AuthenticationFailed, Unreachable } from '../protocol/errors.ts'
import {
  ServerConnection,
  type RequestHandler,
  type Codecs,
  type ConnectionOwner,
} from './serverConnection.ts'
import type { Announcement } from './announcements.ts'
import { ConnectionWaiters, type ConnectionWaiter } from './connectionWaiters.ts'
import type { ClientConfig } from './clientConfig.ts'
import { describeServers } from './describeServers.ts'
import {
  PendingProposal,
  PendingQuery,
  type PendingRequest,
  type RequestOwner,
} from './requests.ts'
import { ClientSession } from './session.ts'
import type { Endpoint } from './endpoint.ts'

export interface RequestRouterOptions {
  readonly servers: readonly Endpoint[]
  /** Reads an address that a server told. Throws `ConfigError` for one that must not be dialled. */
  readonly locate: (address: string) => Endpoint
  readonly maxInFlight: number
  /** Whether commands are applied in the order in which they are submitted. */
  readonly ordered: boolean
  readonly maxWaiting: number
  readonly deadlines: Deadlines
  readonly codecs: Codecs
}

/** Milliseconds before a refused request is sent again, unless a new leader is known earlier. */
const RETRY_DELAY_MS = 50

/** Servers that others told of, at most. */
const MAX_DISCOVERED_SERVERS = 64

/** Sends requests to the leader: keeps a connection to each server, and finds out which one leads. */
export class RequestRouter implements ConnectionOwner, RequestOwner {
  readonly #closed$ = new Subject<void>()
  readonly closed$ = this.#closed$.asObservable()
  readonly #servers = new Map<string, ServerConnection>()
  readonly #queue = new Fifo<PendingRequest>()
  #resent: PendingRequest[] = []
  #backoffQueue: PendingRequest[] = []
  #awaitingSession: PendingProposal<unknown>[] = []
  readonly #connectionWaiters = new ConnectionWaiters(
    () => this.#serverToWatch(),
    (resume) => this.schedule(resume),
  )
  readonly #announcements: Announcement[] = []
  readonly #ticks = new Subscription()
  #leader: ServerConnection | undefined
  #inFlight = 0
  #session: ClientSession | undefined
  #isOpeningSession = false
  #isRetryScheduled = false
  #ordinal = 0
  /** A server refused a command. Later commands wait until that one is sent again. */
  #isPaused = false
  #refusal: AuthenticationFailed | undefined
  #isClosed = false

  constructor(
    private readonly config: ClientConfig,
    private readonly options: RequestRouterOptions,
  ) {
    for (const endpoint of options.servers) this.#add(endpoint)
    const ticks$ = interval(config.idleTimeout / MAX_MISSED_PINGS, config.scheduler)
    this.#ticks.add(
      ticks$.subscribe(() => {
        for (const server of this.#servers.values()) server.checkHeartbeat()
        this.#leader?.acknowledge(this.#session)
      }),
    )
  }

  get servers(): ServerConnection[] {
    return [...this.#servers.values()]
  }

  start(): void {
    for (const server of this.#servers.values()) server.start()
  }

  /** Queues a request. Returns the error if it cannot be accepted. */
  submit(request: PendingRequest): RaftError | undefined {
    if (this.#isClosed) return new ClientClosed(request.outcome)
    if (this.#refusal !== undefined) return this.#refusal
    const { maxWaiting } = this.options
    if (this.#queue.length >= maxWaiting) {
      return new Overloaded(`${maxWaiting} requests wait already: try again later`)
    }
    request.ordinal = this.#ordinal++
    const server = this.#leader
    // The order of queries does not matter.
    if (
      this.#isPaused &&
      server !== undefined &&
      this.#canSend(server) &&
      request instanceof PendingQuery
    ) {
      this.#send(request, server)
      return undefined
    }
    request.isQueued = true
    this.#queue.push(request)
    this.#pump()
    return undefined
  }

  /** The error of a request that timed out. */
  timeoutError(request: PendingRequest, ms: number): RaftError {
    const { outcome, refusal, isInFlight } = request
    if (outcome === 'unknown' || (isInFlight && request instanceof PendingProposal)) {
      return new Timeout(ms, 'unknown')
    }
    if (refusal !== undefined) return refusal
    if (this.#isOpeningSession && request instanceof PendingProposal)
      return new Timeout(ms, 'none', 'the leader has not opened a session for this client yet')
    return isInFlight
      ? new Timeout(ms, 'none')
      : new Unreachable(ms, describeServers(this.#servers.values()))
  }

  /** Gives the waiter a connection, once. The returned function cancels that. */
  waitForConnection(waiter: ConnectionWaiter): () => void {
    if (this.#isClosed) waiter.complete()
    else if (this.#refusal !== undefined) waiter.fail(this.#refusal)
    else return this.#connectionWaiters.add(waiter)
    return () => undefined
  }

  announce(announcement: Announcement): void {
    this.#announcements.push(announcement)
    announcement.update(this.#servers.values())
  }

  /** Calls `what` after the retry delay. The returned function cancels that. */
  schedule(what: () => void): () => void {
    const pause = this.options.deadlines.set(RETRY_DELAY_MS, { onDeadline: what })
    return () => pause.unsubscribe()
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#ticks.unsubscribe()
    this.#leader?.acknowledge(this.#session)
    for (const server of this.#servers.values()) server.stop()
    const handlers = [...this.#servers.values()].flatMap((server) => server.recallAll())
    this.#failAll((request) => {
      if (!request.isInFlight) return new ClientClosed(request.outcome)
      // A retry would otherwise wait for the answer.
      request.lost()
      return new ClientClosed('unknown')
    }, handlers.filter(isPendingRequest))
    for (const waiter of this.#connectionWaiters.removeAll()) waiter.complete()
    for (const handler of handlers) handler.dropped?.()
    this.#closed$.next()
  }

  /** A connection is open, or its server has told who leads. */
  changed(): void {
    this.#refusal = undefined
    const open = [...this.#servers.values()].filter((server) => server.isOpen)
    const best = open.reduce<ServerConnection['leaderInfo']>(
      (found, { leaderInfo }) =>
        leaderInfo!.id !== '' && leaderInfo!.term > (found?.term ?? -1) ? leaderInfo : found,
      undefined,
    )
    if (best !== undefined) this.#addDiscoveredServers(best.address)
    const leader = open.find((server) => server.isLeading && server.leaderInfo!.term === best?.term)
    if (leader !== undefined && leader !== this.#leader) {
      this.#leader = leader
      const others = [...this.#servers.values()].filter((server) => server !== leader)
      this.#recover(others.flatMap((server) => server.recallAll()))
    }
    for (const announcement of this.#announcements) announcement.update(open)
    this.#retryQueued()
    this.#connectionWaiters.notify()
  }

  lost(reason: ConnectionFailure, handlers: readonly RequestHandler[]): void {
    if (this.#isClosed) return
    if (this.#leader?.isOpen === false) this.#leader = undefined
    this.#recover(handlers)
    const servers = [...this.#servers.values()]
    if (servers.every(({ failure }) => failure?.code === 'peer-refused')) {
      this.#refusal = new AuthenticationFailed(reason.message, 'none', { cause: reason })
      this.#refuseAll(reason)
    }
    this.#connectionWaiters.notify()
  }

  drained(): void {
    this.#pump()
  }

  done(): void {
    this.#inFlight--
    if (this.#inFlight < this.options.maxInFlight) this.#pump()
  }

  refused(request: PendingRequest): void {
    this.#inFlight--
    if (this.#session?.hasExpired === true) this.#session = undefined
    if (request instanceof PendingProposal && this.options.ordered) this.#isPaused = true
    if (request.hasObservers) this.#scheduleRetry(request)
    else request.abandon()
    this.#startRetryTimer()
    this.#pump()
  }

  #pump(): void {
    const server = this.#leader
    if (server === undefined || this.#isPaused) return
    while (this.#canSend(server)) {
      const request = this.#resent.shift() ?? this.#queue.shift()
      if (request === undefined) return
      if (!request.hasObservers) {
        request.isQueued = false
        request.abandon()
      } else if (!(request instanceof PendingProposal) || this.#hasSequence(request, server))
        this.#send(request, server)
    }
  }

  #canSend(server: ServerConnection): boolean {
    return this.#inFlight < this.options.maxInFlight && !server.isFull
  }

  #send(request: PendingRequest, server: ServerConnection): void {
    if (request instanceof PendingProposal && this.options.ordered) server.keepOrder()
    request.isQueued = false
    request.isInFlight = true
    this.#inFlight++
    server.send(request)
  }

  /** Returns whether the command has a sequence number. If not, it waits for a session. */
  #hasSequence(proposal: PendingProposal<unknown>, server: ServerConnection): boolean {
    if (proposal.session !== undefined) return true
    if (this.#session !== undefined && proposal.assignSequence(this.#session)) return true
    this.#awaitingSession.push(proposal)
    if (this.#session === undefined && !this.#isOpeningSession) this.#openSession(server)
    return false
  }

  #openSession(server: ServerConnection): void {
    const first = this.#awaitingSession[0]!
    const { knowsOwners } = server.capabilities
    this.#isOpeningSession = true
    server.send({
      write: (writer, id) =>
        knowsOwners ? first.writeSessionRequest(writer, id) : writer.item(REQUEST.session, id, 0),
      opened: (index, term) => {
        this.#isOpeningSession = false
        this.#session = new ClientSession(index, term)
        this.#requeue(this.#awaitingSession.splice(0))
        this.#pump()
      },
      failed: (error) => {
        if (knowsOwners && !error.retryable && error.outcome === 'none')
          return this.#refuseFirst(error, server)
        this.#isOpeningSession = false
        if (error.outcome === 'none') first.refusal = error
        // Later commands must not ask for the session before these.
        this.#isPaused = this.options.ordered
        for (const proposal of this.#awaitingSession.splice(0)) this.#scheduleRetry(proposal)
      },
    })
  }

  /** The next command that waits for a session may be allowed. */
  #refuseFirst(error: RaftError, server: ServerConnection): void {
    // Its observers may submit further commands, which line up behind the others.
    this.#awaitingSession.shift()?.refuse(error)
    this.#isOpeningSession = false
    if (this.#awaitingSession.length > 0) this.#openSession(server)
  }

  /** Requests of a lost connection go first on the next one, in their order. */
  #recover(handlers: readonly RequestHandler[]): void {
    this.#requeue(this.#recalled(handlers))
    // The answer to the request for a session is lost, too.
    if (this.#isOpeningSession && handlers.some(({ opened }) => opened !== undefined)) {
      this.#isOpeningSession = false
      this.#requeue(this.#awaitingSession.splice(0))
    }
    for (const handler of handlers) handler.dropped?.()
    this.#pump()
  }

  /** The requests that still have observers. */
  #recalled(handlers: readonly RequestHandler[]): PendingRequest[] {
    const requests = handlers.filter(isPendingRequest)
    this.#inFlight -= requests.length
    for (const request of requests) {
      request.lost()
      if (!request.hasObservers) request.abandon()
    }
    return requests.filter(({ hasObservers }) => hasObservers)
  }

  #requeue(requests: readonly PendingRequest[]): void {
    for (const request of requests) request.isQueued = true
    if (requests.length === 0) return
    this.#resent = [...requests, ...this.#resent].sort((a, b) => a.ordinal - b.ordinal)
  }

  #scheduleRetry(request: PendingRequest): void {
    request.isQueued = true
    this.#backoffQueue.push(request)
    this.#startRetryTimer()
  }

  #startRetryTimer(): void {
    if (this.#isRetryScheduled) return
    this.#isRetryScheduled = true
    const onDeadline = (): void => {
      this.#isRetryScheduled = false
      this.#retryQueued()
    }
    this.options.deadlines.set(RETRY_DELAY_MS, { onDeadline })
  }

  #retryQueued(): void {
    if (this.#isPaused) this.#recallLater()
    this.#isPaused = false
    if (this.#backoffQueue.length > 0) this.#requeue(this.#backoffQueue.splice(0))
    this.#pump()
  }

  /** Servers refuse all commands behind a refused one. Take them back, so that they follow it again. */
  #recallLater(): void {
    const first = this.#backoffQueue.reduce((min, { ordinal }) => Math.min(min, ordinal), Infinity)
    const isLater = (handler: RequestHandler): boolean =>
      handler instanceof PendingProposal && handler.ordinal > first
    const later = this.#leader?.recall(isLater) ?? []
    this.#requeue(this.#recalled(later))
  }

  #serverToWatch(): ServerConnection | undefined {
    const open = [...this.#servers.values()].filter(({ isOpen }) => isOpen)
    // A server that knows no leader may be cut off from what is committed.
    return this.#leader ?? open.find(({ leaderInfo }) => leaderInfo?.id !== '') ?? open[0]
  }

  #refuseAll(reason: ConnectionFailure): void {
    this.#failAll(
      (request) => new AuthenticationFailed(reason.message, request.outcome, { cause: reason }),
    )
    for (const waiter of this.#connectionWaiters.removeAll()) waiter.fail(this.#refusal!)
  }

  #failAll(
    error: (request: PendingRequest) => RaftError,
    underWay: readonly PendingRequest[] = [],
  ): void {
    const queued = [
      ...this.#resent,
      ...this.#queue,
      ...this.#backoffQueue,
      ...this.#awaitingSession,
    ]
    while (this.#queue.shift() !== undefined);
    this.#resent = []
    this.#backoffQueue = []
    this.#awaitingSession = []
    for (const request of [...underWay, ...queued]) {
      const reason = error(request)
      request.isQueued = false
      request.fail(reason)
      request.abandon()
    }
  }

  #addDiscoveredServers(text: string): void {
    if (text === '' || this.#servers.size >= this.options.servers.length + MAX_DISCOVERED_SERVERS)
      return
    try {
      this.#add(this.options.locate(text))?.start()
    } catch {
      // Ignore an address that must not be dialled: the configured servers may do.
    }
  }

  /** Returns the new connection, or `undefined` if there is one to this address already. */
  #add(endpoint: Endpoint): ServerConnection | undefined {
    if (this.#servers.has(endpoint.name)) return undefined
    const server = new ServerConnection(endpoint, this.config, this.options.codecs, this)
    this.#servers.set(endpoint.name, server)
    return server
  }
}

const isPendingRequest = (handlers: RequestHandler): handlers is PendingRequest =>
  handlers instanceof PendingProposal || handlers instanceof PendingQuery
