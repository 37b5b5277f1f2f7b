import { filter, take, type Observable, type Subscription, type Unsubscribable } from 'rxjs'
import { innerOf } from '../../../lib/boundary/operatorRows.ts'
import { isRaftError, messageOf, NotLeader, Overloaded } from '../../../lib/protocol/errors.ts'
import type { Index, Members, Term } from '../../../lib/protocol/types.ts'
import { message, type Codec } from '../../../lib/codec.ts'
import { RELAYED } from '../../../lib/support/relayed.ts'
import type { Leader, RaftNode } from '../../../lib/types/node.ts'
import { SequenceMap } from '../../../lib/protocol/support/sequenceMap.ts'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { frame, type Frame, malformed, type Malformed } from '../../net/frame.ts'
import { IDENTITY, KEEP_ORDER, REQUEST_HEADER_BYTES } from '../protocol/codes.ts'
import { encodeGreeting, GREETING } from '../protocol/greeting.ts'
import { ByteReader } from '../protocol/byteReader.ts'
import { ResultLost } from '../protocol/errors.ts'
import { isRetryableForClient } from '../protocol/errorCodec.ts'
import type { Caller } from './allow.ts'
import { fixedQuery, writableQuery } from './checkedQuery.ts'
import type { Checks, Decision, Refusal } from './checks.ts'
import { ClientSessions, NO_SESSION } from './clientSessions.ts'
import { decodePiece } from './decodePiece.ts'
import { encodeAnswer } from './encodeAnswer.ts'
import { FirstCommand } from './firstCommand.ts'
import type { ClientHandlerOptions } from './handlerOptions.ts'
import { LiveSender } from './liveSender.ts'
import { LogTailer } from './logTailer.ts'
import { Permissions } from './permissions.ts'
import { ProposalCallback, type ResponseSink } from './reply.ts'
import type { RequestMemory } from './requestMemory.ts'
import { readRequest, type ClientRequest } from './requestTable.ts'
import type { Recipient, ResponseBudget } from './responseBudget.ts'
import { Responses } from './responses.ts'
import { tailCommits, tailTopic, type StreamTarget } from './streams.ts'
import type { BatchPerTurn } from './turnBatcher.ts'
import { MAX_WAITING, WaitingRequests } from './waitingRequests.ts'

/** Bytes that a client has not read yet at which the server stops reading its requests. */
const MAX_UNSENT_BYTES = 4 * 1024 * 1024

/** Bytes not sent yet at which the server stops reading the log for a client's watches. */
const WATCH_HIGH_WATER_MARK = 1024 * 1024

const WRITES: readonly ClientRequest['type'][] = ['propose', 'session', 'sessionFor']

/** What all clients of a listener share. */
export interface Listener<C, R, Q, A> {
  readonly node: RaftNode<C, R, Q, A>
  readonly options: ClientHandlerOptions<C, Q, R>
  readonly checks: Checks
  readonly batch: BatchPerTurn
  readonly budget: ResponseBudget
  readonly answersTo: (query: Q) => Observable<A>
}

/** Serves one client. */
export class ClientHandler<C, R, Q, A> implements ResponseSink<R>, Recipient {
  onPing: ((head: Uint8Array) => void) | undefined
  readonly #responses = new Responses((bytes) => {
    this.listener.budget.spend(this, bytes.length)
    this.connection.write(bytes)
  })
  /** All open requests but the commands and sessions that the node has. */
  readonly #requests = new SequenceMap<Unsubscribable>()
  readonly #waiting = new WaitingRequests((request, refusal) => {
    this.#requests.remove(request.id)
    if (refusal && request.type === 'propose') this.failed(request.id, refusal)
    else this.#serve(request, refusal)
  })
  readonly #sessions: ClientSessions
  readonly #permissions: Permissions
  readonly #first: FirstCommand
  readonly #nodeStreams: Subscription
  readonly #results: Codec<R>
  readonly #maxRequests: number
  readonly #forwards: boolean
  #leader: Leader | undefined
  #members: Members | undefined
  /**
   * Whether commands are accepted in order. `broken`: one was refused, and so are all later ones. Clients of
   * version 0.1 do not ask for an order.
   */
  #order: 'none' | 'kept' | 'broken' = 'none'
  #openRequests = 0

  constructor(
    private readonly connection: Connection,
    private readonly listener: Listener<C, R, Q, A>,
    private readonly memory: RequestMemory,
    private readonly caller: Caller,
    name: string,
  ) {
    const { node, options, checks } = listener
    this.#sessions = new ClientSessions(node, checks, caller, name)
    this.#permissions = new Permissions(checks, this.#sessions, caller)
    this.#first = new FirstCommand(checks, memory)
    this.#results = options.results ?? message('result')
    this.#maxRequests = options.maxRequests ?? 16_384
    connection.receive = (next) => this.#onFrame(next)
    connection.socket.on('drain', () => this.#onDrain())
    this.#nodeStreams = node.members$.subscribe({
      next: (members) => (this.#members = members),
      error: () => undefined,
    })
    const isWitness = this.#members?.witnesses.includes(node.id) === true
    const forwards = (this.#forwards = options.forward !== false && !isWitness)
    this.#responses.session(GREETING, { index: encodeGreeting({ forwards }), term: 0 })
    const confirmed$ = node.status$.pipe(filter(({ identity }) => identity.isConfirmed))
    this.#nodeStreams.add(
      confirmed$.pipe(take(1)).subscribe({
        next: ({ identity }) =>
          this.#responses.answer(IDENTITY, this.#responses.codec.encode(identity.id)),
        error: () => undefined,
      }),
    )
    this.#nodeStreams.add(
      node.leader$.subscribe({
        next: (leader) => this.#sendLeader(leader),
        error: () => undefined,
      }),
    )
  }

  /**
   * This server knows no leader and may miss new entries. Its clients' watches go on at another server,
   * without a gap.
   */
  moveWatchers(): void {
    const watches = [...this.#requests].filter(
      ([, subscription]) => subscription instanceof LogTailer,
    )
    for (const [id, tailer] of watches) {
      tailer.unsubscribe()
      this.#fail(id, new NotLeader(undefined))
    }
  }

  /** Lets the watches go on after they have waited for the client, or for memory. */
  pumpWatches(): void {
    for (const [, request] of this.#requests)
      if (request instanceof LogTailer || request instanceof LiveSender) request.pump()
  }

  get unsent(): number {
    return this.isClosed ? 0 : this.connection.socket.writableLength + this.#responses.size
  }

  drop(): void {
    this.connection.socket.destroy()
  }

  /** The server stops. */
  shutDown(): void {
    this.#close('this server closes the connection')
  }

  /** The connection has ended: nobody waits for responses. */
  close(hasHungUp: boolean): void {
    this.#nodeStreams.unsubscribe()
    for (const [, request] of this.#requests) {
      request.unsubscribe()
      if (hasHungUp && request instanceof LogTailer) request.source.onHangUp?.()
    }
    this.#requests.clear()
    this.#first.drop()
    this.memory.releaseAll()
  }

  #close(reason: string): void {
    this.connection.close(new ConnectionFailure('peer-disconnected', reason))
  }

  #onFrame({ type, head, body }: Frame): Malformed | void {
    if (type === 'ping') return this.#sendPong(head)
    if (type !== 'message') return malformed(`unexpected frame of type ${type} from a client`)
    if (head.length !== REQUEST_HEADER_BYTES) return malformed(`a head of ${head.length} bytes`)
    const headBytes = head.slice()
    this.listener.batch(() => {
      // A client acknowledges its last results as it closes.
      const isWanted = this.connection.isOpen || body.length === 0
      const fault = isWanted ? this.#read(new ByteReader(headBytes), body) : undefined
      if (fault) this.connection.close(new ConnectionFailure('bad-frame', fault.reason))
    })
  }

  /** Do not answer pings while the client does not read: pongs would pile up. */
  #sendPong(ping: Uint8Array): void {
    this.onPing?.(ping)
    const { socket } = this.connection
    if (socket.writableLength <= MAX_UNSENT_BYTES)
      this.connection.write(frame('pong', ping.slice()))
  }

  #read(headReader: ByteReader, body: Uint8Array): Malformed | void {
    const head = {
      session: { index: headReader.u53(), term: headReader.u53() },
      lowest: headReader.u53(),
    }
    if (headReader.isBroken) return malformed('an item is incomplete')
    if (body.length === 0) this.#sessions.acknowledge(head)
    for (const items = new ByteReader(body); !items.isAtEnd;) {
      const request = readRequest(items, head)
      const fault = typeof request === 'string' ? request : this.#onRequest(request)
      if (fault !== undefined) return malformed(fault)
    }
    if (this.connection.socket.writableLength > MAX_UNSENT_BYTES) this.connection.socket.pause()
  }

  /** Returns what is malformed. */
  #onRequest(request: ClientRequest): string | undefined {
    const { id, row } = request
    if (row.needs === 'nothing') return this.#serve(request, undefined)
    if (this.#requests.has(id)) return `the request number ${id} is in use`
    this.#openRequests++
    const decision = this.#decide(request)
    const waits = decision instanceof Promise || (!decision && this.#waiting.isBehind(request))
    if (!waits) return this.#serve(request, decision)
    this.#requests.set(id, this.#waiting.add(request, decision, this.memory.hold(id)))
  }

  #decide(request: ClientRequest): Decision {
    if (this.#openRequests > this.#maxRequests)
      return new Overloaded(`${this.#maxRequests} requests of this client are in flight already`)
    if (request.type === 'propose' && this.#order === 'broken') return this.#outOfOrder(request)
    if (!this.#forwards && !this.#leads && WRITES.includes(request.type))
      return new NotLeader(this.#leader?.id)
    if (this.#waiting.isFull)
      return new Overloaded(`${MAX_WAITING} requests of this client wait for their checks already`)
    const checked = this.#first.takeFor(request)
    const refusal = decodePiece(request, this.listener.node, this.#responses.codec, this.memory)
    if (checked !== undefined) {
      request.value = checked.value
      request.isChecked = true
    }
    return refusal ?? this.#permissions.decide(request)
  }

  /** Returns what is malformed. */
  #serve(request: ClientRequest, refusal: Refusal): string | undefined {
    if (refusal !== undefined) return this.#refuse(request, refusal)
    const { id, number, value } = request
    const { node, options } = this.listener
    switch (request.type) {
      case 'session':
      case 'sessionFor':
        return this.#openSession(request)
      case 'propose':
        return this.#propose(request)
      case 'query':
        return this.#query(request)
      case 'liveQuery':
        return this.#liveQuery(request)
      case 'more':
        return this.#more(id)
      case 'commits':
        return this.#stream(id, (target) => tailCommits(node, number, target))
      case 'watch':
        return this.#stream(id, (target) => tailTopic(options, value, this.caller, number, target))
      case 'cancel':
        return this.#cancel(id)
      case 'secret':
        return this.#sessions.setSecret(request.bytes)
    }
  }

  #refuse({ type, id }: ClientRequest, refusal: NonNullable<Refusal>): undefined {
    if (type === 'propose') this.#breakOrder(refusal)
    // An old client would ask again until its timeout, and never show the reason.
    if (type !== 'session' || refusal.retryable) return this.#fail(id, refusal)
    this.#finish(id)
    this.#responses.session(id, NO_SESSION)
  }

  #propose({ id, head, number, bytes, value }: ClientRequest): undefined {
    const { node, checks } = this.listener
    const request = { session: head.session, sequence: number, lowest: head.lowest }
    // Only an ordering forwards.
    const ordered = this.#order !== 'none' || !this.#leads
    // The bytes lack what a check has written.
    const options = checks.policy.mayWrite.command
      ? { request, ordered, [RELAYED]: this.#forwards }
      : { request, ordered, encoded: bytes, [RELAYED]: this.#forwards }
    try {
      node.submit(value as C, new ProposalCallback<R>(this, id, value), options)
    } catch (error) {
      // A check can write what the codec refuses.
      this.failed(id, error)
    }
  }

  applied(id: number, result: R, index: Index, term: Term): void {
    this.#release(id)
    try {
      this.#responses.applied(id, index, term, this.#results.encode(result))
    } catch (error) {
      this.#responses.failed(id, new ResultLost(index, messageOf(error)))
    }
  }

  /** A command has failed. All commands that still wait for their checks came after it. */
  failed(id: number, error: unknown): void {
    this.#release(id)
    this.#responses.failed(id, error)
    if (!this.#breakOrder(error)) return
    for (const later of this.#waiting.takeCommands()) this.#fail(later.id, this.#outOfOrder(later))
  }

  /** Returns whether the client will send the command again, so that later ones have to follow it. */
  #breakOrder(error: unknown): boolean {
    const isForGood = isRaftError(error) && !isRetryableForClient(error) && error.outcome === 'none'
    if (isForGood || this.#order === 'none') return false
    this.#order = 'broken'
    return true
  }

  /** A client moves a command to a new session only when that command is told that its own has expired. */
  #outOfOrder({ head }: ClientRequest): Refusal {
    return (
      this.#sessions.knownRefusal(head.session) ??
      new Overloaded('an earlier command was refused, and commands keep their order')
    )
  }

  get #leads(): boolean {
    return this.#leader?.id === this.listener.node.id
  }

  get isClosed(): boolean {
    return !this.connection.isOpen
  }

  #openSession(request: ClientRequest): undefined {
    const { id } = request
    // Nothing cancels it: the entry is written anyway, and must count towards the limit.
    this.#sessions.open().subscribe({
      next: (session) => {
        if (request.type === 'sessionFor' && !this.isClosed) this.#first.keep(request)
        this.#release(id)
        this.#responses.session(id, session)
      },
      error: (error: unknown) => {
        this.#release(id)
        this.#responses.failed(id, error)
      },
    })
  }

  #query({ id, value, consistency }: ClientRequest): undefined {
    const { node, budget } = this.listener
    const error = (cause: unknown): void => this.#fail(id, cause)
    const next = (answer: A): void => {
      if (budget.hasRoom(this)) return this.#answer(id, answer)
      const room$ = budget.waitForRoom(this)
      this.#requests.remove(id)
      this.#track(id, room$.subscribe({ next: () => this.#answer(id, answer), error }))
    }
    // The errors of a client must not hold up those of the application.
    const answer$ = innerOf(node, 'query')(value as Q, { consistency })
    this.#track(id, answer$.subscribe({ next, error }))
  }

  #answer(id: number, answer: A): void {
    let encoded: Uint8Array
    try {
      encoded = encodeAnswer(this.#responses.codec, answer)
    } catch (error) {
      return this.#fail(id, error)
    }
    this.#finish(id)
    this.#responses.answer(id, encoded)
  }

  #liveQuery(request: ClientRequest): undefined {
    const { answersTo, checks } = this.listener
    const query = checks.policy.mayWrite.query
      ? writableQuery(request, this.#permissions, this.#responses.codec)
      : fixedQuery(request, this.#permissions)
    this.#stream(request.id, (target) => new LiveSender((it) => answersTo(it as Q), query, target))
  }

  #more(id: number): undefined {
    const request = this.#requests.get(id)
    if (request instanceof LiveSender) request.onMore()
  }

  #stream(id: number, tail: (target: StreamTarget) => LogTailer<unknown> | LiveSender): undefined {
    let hasFailed = false
    const fail = (error: unknown): void => {
      hasFailed = true
      this.#fail(id, error)
    }
    const isFull = () => this.unsent > WATCH_HIGH_WATER_MARK || !this.listener.budget.hasRoom(this)
    try {
      const tailer = tail({ id, responses: this.#responses, isFull, fail })
      if (!hasFailed) this.#requests.set(id, tailer)
      tailer.pump()
    } catch (error) {
      fail(error)
    }
  }

  /** Remembers a request, unless it was answered at once. */
  #track(id: number, subscription: Subscription): void {
    if (!subscription.closed) this.#requests.set(id, subscription)
  }

  #cancel(id: number): undefined {
    if (id === KEEP_ORDER) this.#order = 'kept'
    const request = this.#requests.get(id)
    if (request === undefined) return
    this.#finish(id)
    request.unsubscribe()
  }

  #release(id: number): void {
    this.#openRequests--
    this.memory.release(id)
  }

  #finish(id: number): void {
    this.#requests.remove(id)
    this.#release(id)
  }

  #fail(id: number, error: unknown): undefined {
    this.#finish(id)
    this.#responses.failed(id, error)
  }

  #sendLeader(leader: Leader | undefined): void {
    this.#leader = leader
    const { id = '', term = 0 } = leader ?? {}
    const isKnown = leader !== undefined && this.#members !== undefined
    const address = isKnown ? this.listener.options.addressOf?.(id, this.#members!) : undefined
    this.#responses.leader(term, id, address ?? '')
  }

  #onDrain(): void {
    this.connection.socket.resume()
    this.pumpWatches()
  }
}
