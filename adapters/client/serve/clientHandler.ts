import { filter, mergeMap, raceWith, Subject, take, throwError } from 'rxjs'
import type { Subscription } from 'rxjs'
import { Overloaded, Stopped } from '../../../lib/protocol/errors.ts'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { IDENTITY, KEEP_ORDER } from '../protocol/codes.ts'
import { encodeGreeting, GREETING } from '../protocol/greeting.ts'
import type { Caller } from './allow.ts'
import type { Refusal } from './checks.ts'
import { ClientCommands } from './clientCommands.ts'
import { ClientSessions } from './clientSessions.ts'
import { decodePiece, Unchecked } from './decodePiece.ts'
import { FirstCommand } from './firstCommand.ts'
import type { Ending } from './gracefulEnd.ts'
import type { Listener } from './listener.ts'
import type { HangUp } from './hangUps.ts'
import { LogTailer } from './logTailer.ts'
import { isPassed, Permissions, type Passed, type Ruling } from './permissions.ts'
import { Pongs } from './pongs.ts'
import type { RequestMemory } from './requestMemory.ts'
import {
  isGuarded,
  type ClientRequest,
  type ControlRequest,
  type GuardedRequest,
} from './requestTable.ts'
import type { Recipient } from './responseBudget.ts'
import { Responses } from './responses.ts'
import { WaitingRequests } from './waitingRequests.ts'
import { ClientQueries } from './clientQueries.ts'
import { ClientStreams } from './clientStreams.ts'
import { OpenRequests } from './openRequests.ts'
import { RequestReader } from './requestReader.ts'

/** Serves one client: decides whether each request may run, and gives it to the part for its type. */
export class ClientHandler<C, R, Q, A> implements Recipient, Ending {
  readonly pongs: Pongs
  readonly #responses = new Responses((bytes) => {
    this.listener.budget.spend(this, bytes.length)
    this.connection.write(bytes)
  })
  readonly #open: OpenRequests
  readonly #waiting = new WaitingRequests((request, verdict) => {
    this.#open.cancellable.remove(request.id)
    if (isPassed(verdict)) this.#serve(verdict)
    else if (request.type === 'propose') this.#commands.failed(request.id, verdict)
    else this.#refuse(request, verdict)
  })
  readonly #sessions: ClientSessions
  readonly #permissions: Permissions
  readonly #first: FirstCommand
  readonly #commands: ClientCommands<C, R, Q, A>
  readonly #queries: ClientQueries<C, R, Q, A>
  readonly #streams: ClientStreams<C, R, Q, A>
  readonly #identity: Subscription
  readonly #maxRequests: number
  /** Fails the sessions that are being opened. */
  readonly #abandoned$ = new Subject<Error>()
  #isEnding = false

  constructor(
    readonly connection: Connection,
    private readonly listener: Listener<C, R, Q, A>,
    private readonly memory: RequestMemory,
    caller: Caller,
  ) {
    const { node, options, checks, role, maxFrameBytes } = listener
    this.pongs = new Pongs(connection)
    this.#open = new OpenRequests(memory, this.#responses, listener.entrance)
    this.#sessions = new ClientSessions(node, checks)
    this.#permissions = new Permissions(checks, this.#sessions, caller, node.codec)
    this.#first = new FirstCommand(checks, memory)
    this.#commands = new ClientCommands(listener, {
      connection,
      responses: this.#responses,
      sessions: this.#sessions,
      waiting: this.#waiting,
      release: (id) => this.#open.release(id),
      fail: (id, error) => this.#open.fail(id, error),
    })
    this.#queries = new ClientQueries(listener, this, this.#open, this.#responses)
    this.#streams = new ClientStreams(listener, this.#open, {
      recipient: this,
      caller,
      permissions: this.#permissions,
      responses: this.#responses,
      memory,
    })
    this.#maxRequests = options.maxRequests ?? 16_384
    const reader = new RequestReader(connection, listener, {
      pongs: this.pongs,
      sessions: this.#sessions,
      onRequest: this.#onRequest,
    })
    connection.receive = (next) => reader.onFrame(next)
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
    for (const [id, request] of [...this.#open.cancellable]) {
      request.unsubscribe()
      this.#open.fail(id, error)
    }
    this.sendLeader()
  }

  get hasRequests(): boolean {
    return this.#open.count > 0
  }

  get hasCalls(): boolean {
    return this.#first.isKept || this.#open.count > this.#streams.count
  }

  refuseNewRequests(): void {
    this.#isEnding = true
  }

  finishStreams(): void {
    this.#streams.finish()
  }

  pumpWatches(): void {
    this.#streams.pump()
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
    for (const [, request] of this.#open.cancellable) {
      request.unsubscribe()
      if (hangUp && request instanceof LogTailer) request.source.onHangUp?.(hangUp)
    }
    this.#open.cancellable.clear()
    this.#first.drop()
    this.memory.releaseAll()
  }

  #close(reason: string): void {
    this.connection.close(new ConnectionFailure('peer-disconnected', reason))
  }

  /** Returns what is malformed. */
  readonly #onRequest = (request: GuardedRequest | ControlRequest): string | undefined => {
    if (!isGuarded(request)) return this.#control(request)
    const { id } = request
    if (!this.#sessions.hasSecret) return 'a request before the secret'
    if (this.#open.cancellable.has(id)) return `the request number ${id} is in use`
    this.#open.count++
    const ruling = this.#decide(request)
    if (isPassed(ruling) && !this.#waiting.isBehind(request)) return this.#serve(ruling)
    if (!isPassed(ruling) && !(ruling instanceof Promise)) return this.#refuse(request, ruling)
    this.#open.cancellable.set(id, this.#waiting.add(request, ruling, this.memory.hold(id)))
  }

  /** Returns what is malformed. */
  #control({ type, id, number, bytes }: ControlRequest): string | undefined {
    switch (type) {
      case 'more':
        return this.#streams.more(id)
      case 'cancel':
        if (id === KEEP_ORDER) this.#commands.order = 'kept'
        return this.#open.cancel(id)
      case 'frameLimit':
        return this.#responses.setFrameLimit(number)
      case 'secret':
        return this.#sessions.setSecret(bytes)
    }
  }

  #decide(request: GuardedRequest): Ruling {
    if (this.#open.count > this.#maxRequests)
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
    switch (passed.request.type) {
      case 'sessionFor':
        return this.#openSession(passed)
      case 'propose':
        return this.#commands.propose(passed)
      case 'query':
        return this.#queries.query(passed)
      case 'liveQuery':
        return this.#streams.liveQuery(passed)
      case 'commits':
        return this.#streams.commits(passed)
      case 'watch':
        return this.#streams.watch(passed)
    }
  }

  #refuse({ type, id }: ClientRequest, refusal: NonNullable<Refusal>): undefined {
    if (type === 'propose') this.#commands.breakOrder(refusal)
    this.#open.fail(id, refusal)
  }

  #openSession(passed: Passed): undefined {
    const { id } = passed.request
    const abandoned$ = this.#abandoned$.pipe(mergeMap((error) => throwError(() => error)))
    const session$ = this.#sessions.open().pipe(raceWith(abandoned$))
    // A client cannot cancel it: the entry is written anyway, and must count towards the limit.
    session$.subscribe({
      next: (session) => {
        if (this.connection.isOpen) this.#first.keep(passed)
        this.#open.release(id)
        this.#responses.session(id, session)
      },
      error: (error: unknown) => {
        this.#open.release(id)
        this.#responses.failed(id, error)
      },
    })
  }

  #onDrain(): void {
    this.connection.socket.resume()
    this.#streams.pump()
  }
}
