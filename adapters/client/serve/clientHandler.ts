import type { IncomingMessage } from 'node:http'
import { filter, take, type Subscription } from 'rxjs'
import { innerOf } from '../../../lib/boundary/operatorRows.ts'
import {
  CommandTooLarge,
  isRaftError,
  messageOf,
  NotLeader,
  Overloaded,
  RaftError,
} from '../../../lib/protocol/errors.ts'
import type { Index, Members, Term } from '../../../lib/protocol/types.ts'
import { message, type Codec } from '../../../lib/codec.ts'
import type { Consistency, Leader, RaftNode } from '../../../lib/types/node.ts'
import { SequenceMap } from '../../../lib/protocol/support/sequenceMap.ts'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { frame, type Frame, malformed, type Malformed } from '../../net/frame.ts'
import {
  REQUEST,
  REQUEST_HEADER_BYTES,
  consistencyOf,
  IDENTITY,
  KEEP_ORDER,
  RESPONSE,
} from '../protocol/codes.ts'
import { commitsOf } from './commitsOf.ts'
import { ByteReader } from '../protocol/byteReader.ts'
import { InvalidRequest, ResultLost } from '../protocol/errors.ts'
import { encodeAnswer } from './encodeAnswer.ts'
import { encodeError, isRetryableForClient } from '../protocol/errorCodec.ts'
import type { BatchPerTurn } from './turnBatcher.ts'
import { ProposalCallback, type ResponseSink } from './reply.ts'
import { FrameWriter } from '../protocol/frameWriter.ts'
import { LogTailer, type WatchSource } from './logTailer.ts'
import type { ClientHandlerOptions } from './handlerOptions.ts'
import type { RequestMemory } from './requestMemory.ts'
import type { Recipient, ResponseBudget } from './responseBudget.ts'

/** Bytes that a client has not read yet at which the server stops reading its requests. */
const MAX_UNSENT_BYTES = 4 * 1024 * 1024

/** Bytes not sent yet at which the server stops reading the log for a client's watches. */
const WATCH_HIGH_WATER_MARK = 1024 * 1024

/** Serves one client. All responses of a turn go out in one frame. */
export class ClientHandler<C, R, Q, A> implements ResponseSink<R>, Recipient {
  onPing: ((head: Uint8Array) => void) | undefined
  readonly #writer = new FrameWriter()
  readonly #codec: Codec<unknown> = message('answer')
  readonly #requests = new SequenceMap<Subscription | LogTailer<unknown>>()
  readonly #nodeStreams: Subscription
  readonly #results: Codec<R>
  readonly #maxRequests: number
  #members: Members | undefined
  #isFlushing = false
  /**
   * Whether commands are accepted in order. `broken`: one was refused, and so are all later ones. Clients of
   * version 0.1 do not ask for an order.
   */
  #order: 'none' | 'kept' | 'broken' = 'none'
  #openRequests = 0
  #received = -1

  constructor(
    private readonly connection: Connection,
    private readonly node: RaftNode<C, R, Q, A>,
    private readonly options: ClientHandlerOptions<C, Q, R>,
    private readonly batch: BatchPerTurn,
    private readonly budget: ResponseBudget,
    private readonly memory: RequestMemory,
    private readonly from?: IncomingMessage,
  ) {
    this.#results = options.results ?? message('result')
    this.#maxRequests = options.maxRequests ?? 16_384
    connection.receive = (next) => this.#onFrame(next)
    connection.socket.on('drain', () => this.#onDrain())
    this.#nodeStreams = node.members$.subscribe({
      next: (members) => (this.#members = members),
      error: () => undefined,
    })
    const confirmed$ = node.status$.pipe(filter(({ identity }) => identity.isConfirmed))
    this.#nodeStreams.add(
      confirmed$.pipe(take(1)).subscribe({
        next: ({ identity }) => this.#sendIdentity(identity.id),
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

  /** Call this once in each idle timeout. */
  checkIdle(): void {
    const { received } = this.connection
    if (received !== this.#received) this.#received = received
    else this.#close('it has been silent for too long')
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
    for (const [, request] of this.#requests) if (request instanceof LogTailer) request.pump()
  }

  get unsent(): number {
    return this.isClosed ? 0 : this.connection.socket.writableLength + this.#writer.size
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
    this.batch(() => {
      const fault = this.connection.isOpen ? this.#read(new ByteReader(headBytes), body) : undefined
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
    const header = {
      session: { index: headReader.u53(), term: headReader.u53() },
      lowest: headReader.u53(),
    }
    const items = new ByteReader(body)
    while (!items.isAtEnd) {
      const fault = this.#onRequest(items.u8(), items.u32(), items, header)
      if (fault !== undefined) return malformed(fault)
    }
    if (items.isBroken || headReader.isBroken) return malformed('an item is incomplete')
    if (this.connection.socket.writableLength > MAX_UNSENT_BYTES) this.connection.socket.pause()
  }

  #onRequest(
    code: number,
    id: number,
    items: ByteReader,
    header: RequestHeader,
  ): string | undefined {
    switch (code) {
      case REQUEST.session:
        return this.#openSession(id)
      case REQUEST.propose: {
        const sequence = items.u53()
        const bytes = items.readBytes()
        if (items.isBroken) return undefined
        const { session, lowest } = header
        if (session.index === 0 || lowest > sequence)
          return 'a command without a session or with a wrong sequence number'
        return this.#propose(id, bytes, { session, sequence, lowest })
      }
      case REQUEST.query: {
        const consistency = consistencyOf(items.u8(), items.u53())
        const question = items.readBytes()
        if (consistency === undefined) return 'unknown consistency level'
        return items.isBroken ? undefined : this.#query(id, question, consistency)
      }
      case REQUEST.commits: {
        const from = items.u53()
        return items.isBroken ? undefined : this.#commits(id, from)
      }
      case REQUEST.watch: {
        const [from, what] = [items.u53(), items.readBytes()]
        return items.isBroken ? undefined : this.#watch(id, from, what)
      }
      case REQUEST.cancel:
        return this.#cancel(id)
      default:
        return `unknown request type ${code}`
    }
  }

  #propose(
    id: number,
    encoded: Uint8Array,
    request: RequestHeader & { sequence: number },
  ): undefined {
    if (!this.#startRequest(id)) return this.#breakOrder()
    if (this.#order === 'broken')
      return this.#fail(
        id,
        new Overloaded('an earlier command was refused, and commands keep their order'),
      )
    let command: C
    try {
      const { codec, tools } = this.node
      if (encoded.length > tools?.maxCommandBytes)
        throw new CommandTooLarge(encoded.length, tools.maxCommandBytes)
      // A command that cannot be decoded must never reach the log.
      command = this.memory.decode(codec, encoded, 'command', id)
      const fault = this.options.checkCommand?.(command, this.from)
      if (fault instanceof RaftError) return void this.failed(id, fault)
      if (fault !== undefined) throw new InvalidRequest(fault)
    } catch (error) {
      return void this.failed(id, refusalOf(error, 'command'))
    }
    const ordered = this.#order !== 'none'
    this.node.submit(command, new ProposalCallback<R>(this, id), { request, encoded, ordered })
  }

  applied(id: number, result: R, index: Index, term: Term): void {
    this.#openRequests--
    this.memory.release(id)
    let bytes: Uint8Array
    try {
      bytes = this.#results.encode(result)
    } catch (error) {
      return this.#fail(id, new ResultLost(index, messageOf(error)))
    }
    this.#beginResponse(RESPONSE.applied, id, 16)
    this.#writer.u53(index)
    this.#writer.u53(term)
    this.#writer.writeBytes(bytes)
  }

  failed(id: number, error: unknown): void {
    this.#fail(id, error)
    const isForGood =
      error instanceof RaftError && !isRetryableForClient(error) && error.outcome === 'none'
    if (!isForGood) this.#breakOrder()
  }

  /** The client will send the refused command again, and later ones have to follow it. */
  #breakOrder(): undefined {
    if (this.#order === 'kept') this.#order = 'broken'
  }

  get isClosed(): boolean {
    return !this.connection.isOpen
  }

  get #isFull(): boolean {
    return this.unsent > WATCH_HIGH_WATER_MARK || !this.budget.hasRoom(this)
  }

  #openSession(id: number): undefined {
    if (!this.#startRequest(id)) return
    this.#track(
      id,
      this.node.session().subscribe({
        next: ({ index, term }) => {
          this.#finishRequest(id)
          this.#beginResponse(RESPONSE.session, id, 16)
          this.#writer.u53(index)
          this.#writer.u53(term)
        },
        error: (error: unknown) => this.#fail(id, error),
      }),
    )
  }

  #query(id: number, bytes: Uint8Array, consistency: Consistency): undefined {
    if (!this.#startRequest(id)) return
    let question: Q
    try {
      question = this.memory.decode(this.#codec, bytes, 'question', id) as Q
    } catch (error) {
      return this.#fail(id, refusalOf(error, 'query'))
    }
    const fault = this.options.checkQuestion?.(question, this.from)
    if (fault !== undefined) return this.#fail(id, new InvalidRequest(fault))
    const error = (cause: unknown): void => this.#fail(id, cause)
    const next = (answer: A): void => {
      if (this.budget.hasRoom(this)) return this.#answer(id, answer)
      const room$ = this.budget.waitForRoom(this)
      this.#requests.remove(id)
      this.#track(id, room$.subscribe({ next: () => this.#answer(id, answer), error }))
    }
    // The errors of a client must not hold up those of the application.
    const answer$ = innerOf(this.node, 'query')(question, { consistency })
    this.#track(id, answer$.subscribe({ next, error }))
  }

  #answer(id: number, answer: A): void {
    let encoded: Uint8Array
    try {
      encoded = encodeAnswer(this.#codec, answer)
    } catch (error) {
      return this.#fail(id, error)
    }
    this.#finishRequest(id)
    this.#beginResponse(RESPONSE.answer, id, 0)
    this.#endResponse(encoded)
  }

  #commits(id: number, from: Index): undefined {
    if (!this.#startRequest(id)) return
    const fault = this.options.checkCommits?.(this.from)
    if (fault !== undefined) return this.#fail(id, new InvalidRequest(fault))
    const { codec } = this.node
    // Entries that the codec cannot decode are sent as they stand in the log.
    this.#tailLog(
      id,
      commitsOf(this.node),
      from,
      ({ command, error }) =>
        error === undefined ? codec.encode(command) : (command as Uint8Array),
      ({ ok }) => ok === false,
    )
  }

  #watch(id: number, from: Index, what: Uint8Array): undefined {
    if (!this.#startRequest(id)) return
    const { watch } = this.options
    try {
      if (watch === undefined) throw new InvalidRequest('this server has no topics to watch')
      const source = watch(this.memory.decode(this.#codec, what, 'topic', id), this.from)
      const first = from === 0 ? source.from : from
      if (from === 0) this.#sendProgress(id, first)
      this.#tailLog(id, source, first, (item) => this.#codec.encode(item))
    } catch (error) {
      this.#fail(id, error)
    }
  }

  #tailLog<T>(
    id: number,
    source: WatchSource<T>,
    from: Index,
    encode: (item: T) => Uint8Array,
    hasFailed?: (item: T) => boolean,
  ): void {
    const tailer = new LogTailer<T>(source, from, {
      isFull: () => this.#isFull,
      next: ({ index, item }, isLast) => {
        // Clients of earlier versions take this mark for progress, which it also is.
        if (hasFailed?.(item) === true) this.#sendProgress(id, index)
        const bytes = encode(item)
        this.#beginResponse(isLast ? RESPONSE.event : RESPONSE.eventPart, id, 8)
        this.#writer.u53(index)
        this.#endResponse(bytes)
      },
      progress: (index) => this.#sendProgress(id, index),
      fail: (error) => this.#fail(id, error),
    })
    this.#requests.set(id, tailer as LogTailer<unknown>)
    tailer.pump()
  }

  #sendProgress(id: number, index: Index): void {
    this.#beginResponse(RESPONSE.progress, id, 8)
    this.#writer.u53(index)
  }

  /** Remembers a request, unless it was answered at once. */
  #track(id: number, subscription: Subscription): void {
    if (!subscription.closed) this.#requests.set(id, subscription)
  }

  #startRequest(id: number): boolean {
    if (this.#openRequests++ < this.#maxRequests) return true
    this.#fail(
      id,
      new Overloaded(`${this.#maxRequests} requests of this client are in flight already`),
    )
    return false
  }

  #cancel(id: number): undefined {
    if (id === KEEP_ORDER) this.#order = 'kept'
    const subscription = this.#requests.remove(id)
    if (subscription === undefined) return
    this.#finishRequest(id)
    subscription.unsubscribe()
  }

  #finishRequest(id: number): void {
    this.#openRequests--
    this.#requests.remove(id)
    this.memory.release(id)
  }

  #fail(id: number, error: unknown): undefined {
    this.#finishRequest(id)
    this.#beginResponse(RESPONSE.failed, id, 0)
    this.#writer.writeBytes(encodeError(error, this.#codec))
  }

  #sendIdentity(identity: string | undefined): void {
    this.#beginResponse(RESPONSE.answer, IDENTITY, 0)
    this.#writer.writeBytes(this.#codec.encode(identity))
  }

  #sendLeader(leader: Leader | undefined): void {
    const { id = '', term = 0 } = leader ?? {}
    const isKnown = leader !== undefined && this.#members !== undefined
    const address = isKnown ? this.options.addressOf?.(id, this.#members!) : undefined
    this.#beginResponse(RESPONSE.leader, 0, 8)
    this.#writer.u53(term)
    this.#writer.writeBytes(new TextEncoder().encode(id))
    this.#writer.writeBytes(new TextEncoder().encode(address ?? ''))
  }

  #beginResponse(code: number, id: number, size: number): void {
    if (this.#writer.isFull) this.#flush()
    this.#writer.item(code, id, size)
    if (this.#isFlushing) return
    this.#isFlushing = true
    queueMicrotask(this.#flush)
  }

  /** A large response counts at once, before other clients get theirs. */
  #endResponse(bytes: Uint8Array): void {
    this.#writer.writeBytes(bytes)
    if (this.#writer.isFull) this.#flush()
  }

  readonly #flush = (): void => {
    this.#isFlushing = false
    if (this.#writer.size === 0) return
    this.budget.spend(this, this.#writer.size)
    this.connection.write(this.#writer.finish())
  }

  #onDrain(): void {
    this.connection.socket.resume()
    this.pumpWatches()
  }
}

function refusalOf(error: unknown, what: string): RaftError {
  const known = ['rejected', 'command-too-large', 'not-replicable', 'overloaded']
  if (isRaftError(error) && known.includes(error.code)) return error
  return new InvalidRequest(`malformed ${what}`)
}

/** What all commands of a frame share. */
interface RequestHeader {
  readonly session: { readonly index: Index; readonly term: Term }
  readonly lowest: number
}
