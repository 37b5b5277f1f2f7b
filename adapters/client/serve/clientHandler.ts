import { filter, finalize, mergeMap, raceWith, Subject, take, throwError } from 'rxjs'
import type { Subscription, Unsubscribable } from 'rxjs'
import { innerOf } from '../../../lib/boundary/operatorRows.ts'
import { Overloaded, Stopped } from '../../../lib/protocol/errors.ts'
import { SequenceMap } from '../../../lib/protocol/support/sequenceMap.ts'
import { noMemory } from '../../../lib/support/clientMemory.ts'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { type Frame, malformed, type Malformed } from '../../net/frame.ts'
import { IDENTITY, KEEP_ORDER, REQUEST_HEADER_BYTES } from '../protocol/codes.ts'
import { encodeGreeting, GREETING } from '../protocol/greeting.ts'
import { ByteReader } from '../protocol/byteReader.ts'
import { isRetryableForClient } from '../protocol/errorCodec.ts'
import type { Caller } from './allow.ts'
import { CheckedQuery } from './checkedQuery.ts'
import type { Refusal } from './checks.ts'
import { ClientCommands } from './clientCommands.ts'
import { ClientSessions, NO_SESSION } from './clientSessions.ts'
import { decodePiece, Unchecked } from './decodePiece.ts'
import { encodeAnswer } from './encodeAnswer.ts'
import { FirstCommand } from './firstCommand.ts'
import type { Ending } from './gracefulEnd.ts'
import type { Listener } from './listener.ts'
import { lastAnswer } from './liveAnswers.ts'
import type { HangUp } from './hangUps.ts'
import { HeldAnswer } from './heldAnswer.ts'
import { LiveSender } from './liveSender.ts'
import { LogTailer } from './logTailer.ts'
import { isPassed, Permissions, type Passed, type Ruling } from './permissions.ts'
import { Pongs } from './pongs.ts'
import type { RequestMemory } from './requestMemory.ts'
import {
  isGuarded,
  readRequest,
  type ClientRequest,
  type ControlRequest,
  type GuardedRequest,
} from './requestTable.ts'
import type { Recipient } from './responseBudget.ts'
import { Responses } from './responses.ts'
import { tailCommits, tailTopic, type StreamTarget } from './streams.ts'
import { WaitingRequests } from './waitingRequests.ts'

/** Bytes that a client has not read yet at which the server stops reading its requests. */
const MAX_UNSENT_BYTES = 4 * 1024 * 1024

/** Bytes not sent yet at which the server stops reading the log for a client's watches. */
const WATCH_HIGH_WATER_MARK = 1024 * 1024

const isStream = (request: unknown): request is LogTailer<unknown> | LiveSender =>
  request instanceof LogTailer || request instanceof LiveSender

/** Serves one client. */
export class ClientHandler<C, R, Q, A> implements Recipient, Ending {
  readonly pongs: Pongs
  readonly #responses = new Responses((bytes) => {
    this.listener.budget.spend(this, bytes.length)
    this.connection.write(bytes)
  })
  /** All open requests but the commands and sessions that the node has. */
  readonly #requests = new SequenceMap<Unsubscribable>()
  readonly #waiting = new WaitingRequests((request, verdict) => {
    this.#requests.remove(request.id)
    if (isPassed(verdict)) this.#serve(verdict)
    else if (request.type === 'propose') this.#commands.failed(request.id, verdict)
    else this.#refuse(request, verdict)
  })
  readonly #sessions: ClientSessions
  readonly #permissions: Permissions
  readonly #first: FirstCommand
  readonly #commands: ClientCommands<C, R, Q, A>
  readonly #identity: Subscription
  readonly #maxRequests: number
  /** Fails the sessions that are being opened. */
  readonly #abandoned$ = new Subject<Error>()
  #isEnding = false
  #openRequests = 0

  constructor(
    readonly connection: Connection,
    private readonly listener: Listener<C, R, Q, A>,
    private readonly memory: RequestMemory,
    private readonly caller: Caller,
    name: string,
  ) {
    const { node, options, checks, role, maxFrameBytes } = listener
    this.pongs = new Pongs(connection)
    this.#sessions = new ClientSessions(node, checks, caller, name)
    this.#permissions = new Permissions(checks, this.#sessions, caller)
    this.#first = new FirstCommand(checks, memory)
    this.#commands = new ClientCommands(listener, {
      connection,
      responses: this.#responses,
      sessions: this.#sessions,
      waiting: this.#waiting,
      release: (id) => this.#release(id),
      fail: (id, error) => this.#fail(id, error),
    })
    this.#maxRequests = options.maxRequests ?? 16_384
    connection.receive = (next) => this.#onFrame(next)
    connection.socket.on('drain', () => this.#onDrain())
    this.#responses.session(GREETING, { index: encodeGreeting(role), term: maxFrameBytes })
    const confirmed$ = node.status$.pipe(filter(({ identity }) => identity.isConfirmed))
    this.#identity = confirmed$.pipe(take(1)).subscribe({
      next: ({ identity }) =>
        this.#responses.answer(IDENTITY, this.#responses.codec.encode(identity.id)),
      error: () => undefined,
    })
    this.sendLeader()
  }

  sendLeader(): void {
    const { term, id, address } = this.listener.role.leaderInfo
    this.#responses.leader(term, id, address)
  }

  /** This server is cut off or lags, so all requests go on at another one. */
  abandonRequests(): void {
    const { stallError } = this.listener.role
    const error = stallError('none')
    this.#commands.abandon(stallError)
    this.#abandoned$.next(error)
    for (const command of this.#waiting.takeCommands()) this.#refuse(command, error)
    for (const [id, request] of [...this.#requests]) {
      request.unsubscribe()
      this.#fail(id, error)
    }
    this.sendLeader()
  }

  get hasRequests(): boolean {
    return this.#openRequests > 0
  }

  get hasCalls(): boolean {
    const streams = [...this.#requests].filter(([, request]) => isStream(request))
    return this.#first.isKept || this.#openRequests > streams.length
  }

  refuseNewRequests(): void {
    this.#isEnding = true
  }

  finishStreams(): void {
    for (const [id, request] of [...this.#requests]) {
      if (request instanceof LiveSender) request.finish((it) => lastAnswer(this.listener.node, it))
      // It goes on elsewhere without a gap, once the connection has ended.
      else this.#cancel(id)
    }
  }

  /** Lets the watches go on after they have waited for the client, or for memory. */
  pumpWatches(): void {
    for (const [, request] of this.#requests) if (isStream(request)) request.pump()
  }

  get unsent(): number {
    return this.connection.isOpen ? this.connection.socket.writableLength + this.#responses.size : 0
  }

  drop(): void {
    this.connection.socket.destroy()
  }

  /** The server stops. */
  shutDown(): void {
    this.#close('this server closes the connection')
  }

  /** The connection has ended: nobody waits for responses. */
  close(hangUp: HangUp): void {
    this.#identity.unsubscribe()
    for (const [, request] of this.#requests) {
      request.unsubscribe()
      if (hangUp && request instanceof LogTailer) request.source.onHangUp?.(hangUp)
    }
    this.#requests.clear()
    this.#first.drop()
    this.memory.releaseAll()
  }

  #close(reason: string): void {
    this.connection.close(new ConnectionFailure('peer-disconnected', reason))
  }

  #onFrame({ type, head, body }: Frame): Malformed | void {
    if (type === 'ping') return this.pongs.answer(head)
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
  #onRequest(request: GuardedRequest | ControlRequest): string | undefined {
    if (!isGuarded(request)) return this.#control(request)
    const { id } = request
    if (this.#requests.has(id)) return `the request number ${id} is in use`
    this.#openRequests++
    const ruling = this.#decide(request)
    if (isPassed(ruling) && !this.#waiting.isBehind(request)) return this.#serve(ruling)
    if (!isPassed(ruling) && !(ruling instanceof Promise)) return this.#refuse(request, ruling)
    this.#requests.set(id, this.#waiting.add(request, ruling, this.memory.hold(id)))
  }

  /** Returns what is malformed. */
  #control({ type, id, number, bytes }: ControlRequest): string | undefined {
    switch (type) {
      case 'more':
        return this.#more(id)
      case 'cancel':
        return this.#cancel(id)
      case 'frameLimit':
        return this.#responses.setFrameLimit(number)
      case 'secret':
        return this.#sessions.setSecret(bytes)
    }
  }

  #decide(request: GuardedRequest): Ruling {
    if (this.#openRequests > this.#maxRequests)
      return new Overloaded(`${this.#maxRequests} requests of this client are in flight already`)
    const isCommand = request.type === 'propose'
    if (isCommand && this.#commands.order === 'broken') return this.#commands.outOfOrder(request)
    // The call of a first command has begun with its session.
    if (this.#isEnding && !(isCommand && this.#first.isKept))
      return new Stopped('none', undefined, 'this server closes the connection')
    const misplaced = this.listener.role.refusalOf(request)
    if (misplaced !== undefined) return misplaced
    if (this.#waiting.isFull)
      return new Overloaded(
        `${this.#waiting.size} requests of this client wait for their checks already`,
      )
    const first = this.#first.takeFor(request)
    const sent = decodePiece(request, this.listener.node, this.#responses.codec, this.memory)
    return sent instanceof Unchecked ? this.#permissions.decide(request, sent, first) : sent
  }

  #serve(passed: Passed): undefined {
    const { node, options } = this.listener
    const { type, id } = passed.request
    switch (type) {
      case 'session':
      case 'sessionFor':
        return this.#openSession(passed.keep())
      case 'propose':
        return this.#commands.propose(passed)
      case 'query':
        return this.#query(passed)
      case 'liveQuery':
        return this.#stream(id, (target) => this.#liveQuery(passed, target))
      case 'commits':
        return this.#stream(id, (target) => tailCommits(node, passed, target))
      case 'watch':
        return this.#stream(id, (target) => tailTopic(options, passed, this.caller, target))
    }
  }

  #refuse({ type, id }: ClientRequest, refusal: NonNullable<Refusal>): undefined {
    if (type === 'propose') this.#commands.breakOrder(refusal)
    // An old client would ask again until its timeout, and never show the reason.
    if (type !== 'session' || isRetryableForClient(refusal)) return this.#fail(id, refusal)
    this.#finish(id)
    this.#responses.session(id, NO_SESSION)
  }

  #openSession(passed: Passed): undefined {
    const { type, id } = passed.request
    const abandoned$ = this.#abandoned$.pipe(mergeMap((error) => throwError(() => error)))
    const session$ = this.#sessions.open().pipe(raceWith(abandoned$))
    // A client cannot cancel it: the entry is written anyway, and must count towards the limit.
    session$.subscribe({
      next: (session) => {
        if (type === 'sessionFor' && this.connection.isOpen) this.#first.keep(passed)
        this.#release(id)
        this.#responses.session(id, session)
      },
      error: (error: unknown) => {
        this.#release(id)
        this.#responses.failed(id, error)
      },
    })
  }

  #query({ request: { id, consistency }, value }: Passed): undefined {
    const { node, budget } = this.listener
    const error = (cause: unknown): void => this.#fail(id, cause)
    const next = (answer: A): void => {
      if (budget.hasRoom(this)) return this.#answer(id, answer)
      const held = new HeldAnswer(answer)
      if (!held.keep('calls')) return error(noMemory())
      const room$ = budget.waitForRoom(this).pipe(finalize(() => held.release()))
      this.#requests.remove(id)
      this.#track(id, room$.subscribe({ next: () => this.#answer(id, held.answer as A), error }))
    }
    // The errors of a client must not hold up those of the application.
    const answer$ = innerOf(node, 'query')(value as Q, { consistency })
    this.#track(id, answer$.subscribe({ next, error }))
  }

  #answer(id: number, answer: A): void {
    try {
      this.#responses.answer(id, encodeAnswer(this.#responses.codec, answer))
    } catch (error) {
      return this.#fail(id, error)
    }
    this.#finish(id)
  }

  #liveQuery(passed: Passed, target: StreamTarget): LiveSender {
    const query = new CheckedQuery(passed, this.#permissions, this.#responses.codec)
    return new LiveSender(this.listener.answersTo, query, target)
  }

  #more(id: number): undefined {
    const request = this.#requests.get(id)
    if (request instanceof LiveSender) request.onMore()
  }

  #stream(id: number, tail: (target: StreamTarget) => LogTailer<unknown> | LiveSender): undefined {
    // Its argument counts with the streams, and must not keep large queries waiting.
    this.memory.release(id)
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
    if (id === KEEP_ORDER) this.#commands.order = 'kept'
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
    this.memory.close(id)
    this.#release(id)
  }

  #fail(id: number, error: unknown): undefined {
    this.#finish(id)
    this.listener.entrance.onRequestFailure(error)
    this.#responses.failed(id, error)
  }

  #onDrain(): void {
    this.connection.socket.resume()
    this.pumpWatches()
  }
}
