import {
  BehaviorSubject,
  catchError,
  filter,
  map,
  merge,
  of,
  Subject,
  take,
  timer,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import type { Envelope, Message } from '../../../lib/protocol/messages.ts'
import type { Notice } from '../../../lib/protocol/storage.ts'
import type { Identity } from '../../../lib/protocol/types.ts'
import { cacheChecksum } from '../../bytes/checksums.ts'
import { decode, headLength, bodyLength, validateOutgoing } from '../codec.ts'
import { watchArrivals } from './arrivals.ts'
import { decodeIdentity, isSameIdentity } from './clusterIdentity.ts'
import { alertIfBusy, CRASH_PING, isCrashAlert } from './crashes.ts'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure, showId } from '../../net/failure.ts'
import { frame, type Frame, malformed, type Malformed } from '../../net/frame.ts'
import type { HandshakePeer, PeerSession } from './handshake.ts'
import { decodeNumber, encodeNumber } from '../../net/hello.ts'
import { KeepAlive } from '../../net/keepAlive.ts'
import type { Report } from '../../net/notices.ts'
import { Sender, SOCKET_BYTES } from './sender.ts'
import { ReleaseCheck } from './releaseCheck.ts'

/** Bytes that wait for a disconnected peer. Old messages are useless to it. */
const DISCONNECTED_QUEUE_BYTES = 64 * 1024

const NO_CONTENT: Message = { type: 'heartbeatReply', term: 0, round: 0 }

/** What a peer needs of this server. */
export interface PeerContext {
  readonly id: string
  readonly maxFrameBytes: number
  readonly maxQueueBytes: number
  /** Milliseconds for an old connection to show that it is alive when another may replace it. */
  readonly probeTimeout: number
  readonly scheduler: SchedulerLike
  readonly report: Report
  readonly emit: (event: Envelope | Notice) => void
  /** Numbers the connections that this end opens to any peer. Each number is greater than the last. */
  readonly nextNumber: () => number
}

/** Another server: its connection, if there is one, and the messages that wait for it. */
export class Peer implements HandshakePeer {
  /** Whether this end opens the connections with the peer: the server with the smaller id does. */
  readonly isOpenedHere: boolean
  readonly release: ReleaseCheck

  readonly #sender = new Sender()
  readonly #isUp$ = new BehaviorSubject(false)
  readonly #pongs$ = new Subject<number>()
  #session: PeerSession | undefined
  #incarnation: string | undefined
  #probes = 0
  #keepAlive: KeepAlive | undefined
  #sent = 0
  #isFull = false
  /** The cluster to which the peer says on this connection that it belongs. */
  #peerIdentity: Identity | undefined

  constructor(
    readonly id: string,
    /** Whether the option `peers` names it. */
    readonly isConfigured: boolean,
    private readonly context: PeerContext,
  ) {
    this.isOpenedHere = context.id < id
    this.release = new ReleaseCheck(id)
  }

  /** Whether there is a connection. Subscribers get the present value first. */
  get isUp$(): Observable<boolean> {
    return this.#isUp$
  }

  get isUp(): boolean {
    return this.#session !== undefined
  }

  /** The number of the next connection that this end opens. */
  nextNumber(): number {
    return this.context.nextNumber()
  }

  /** Sends a message with the others of this turn, or as soon as the connection can take it. */
  send(envelope: Envelope): void {
    const { message } = envelope
    const fault = validateOutgoing(message)
    if (fault !== undefined) return this.#reportUnsent(fault)
    const { maxFrameBytes, maxQueueBytes } = this.context
    const bodyBytes = bodyLength(message)
    const length = headLength(message) + bodyBytes
    if (length > maxFrameBytes)
      return this.#reportUnsent(`${length} bytes, over maxFrameBytes ${maxFrameBytes}`)
    const limit = this.#session ? maxQueueBytes : Math.min(maxQueueBytes, DISCONNECTED_QUEUE_BYTES)
    const dropped = this.#sender.send(envelope, bodyBytes, limit)
    if (dropped > 0 && this.#session !== undefined) {
      const words = `over ${limit} bytes wait for ${showId(this.id)}: the oldest messages are dropped`
      this.context.report('queue-overflow', words, this.id)
    }
  }

  flush(): void {
    this.#sender.flushIfDue()
  }

  /**
   * Tells the peer to which cluster this server belongs, now or once it is connected. Emits the peer's
   * identity again, because this server could not compare it before.
   */
  introduce(own: Identity): void {
    this.#sender.introduce(own)
    this.#emitIdentity()
  }

  /**
   * Emits when a new connection of the peer may replace the present one: at once for the same incarnation,
   * otherwise only if the present one is dead. Errors with `ConnectionFailure` if it is alive.
   */
  admit(incarnation: string): Observable<unknown> {
    const session = this.#session
    if (session === undefined || session.incarnation === incarnation) return of(true)
    return this.#isAlive(session).pipe(
      map((isAlive) => {
        if (isAlive) {
          throw new ConnectionFailure(
            'peer-refused',
            `another ${showId(this.id)} is connected already`,
          )
        }
        session.connection.close(
          new ConnectionFailure(
            'peer-disconnected',
            'it does not answer, and a new connection replaces it',
          ),
        )
      }),
    )
  }

  /** Uses the connection, unless there is a newer one. */
  establish(session: PeerSession): void {
    const { connection, incarnation, number } = session
    const old = this.#session
    if (old !== undefined) {
      const isStale = old.incarnation !== incarnation || old.number >= number
      const rejected = isStale ? session : old
      if (!isStale) this.#session = undefined
      rejected.connection.close(
        new ConnectionFailure('peer-disconnected', 'a newer connection replaces it'),
      )
      if (isStale) return
    }
    // A restarted peer has no use for messages to its earlier incarnation.
    if (this.#incarnation !== undefined && this.#incarnation !== incarnation) this.#sender.clear()
    this.#incarnation = incarnation
    this.#session = session
    this.#keepAlive = new KeepAlive(connection)
    this.#isFull = false
    this.#peerIdentity = undefined
    connection.setFrameLimit(this.context.maxFrameBytes)
    connection.receive = (next) => this.#onFrame(session, next)
    connection.afterChunk = watchArrivals(() => this.#emitSending(), this.context.scheduler)
    connection.end$.subscribe({
      error: (reason: unknown) => this.#lose(session, reason as ConnectionFailure),
    })
    const remark = this.isConfigured ? '' : ', which `peers` does not name'
    this.context.report('peer-connected', `connected with ${showId(this.id)}${remark}`, this.id)
    this.#isUp$.next(true)
    this.#sender.open(connection)
  }

  /** Tells the peer that this process ends by an error of its own. */
  announceCrash(): void {
    if (this.#session === undefined) return
    alertIfBusy(this.#session.connection.socket)
    this.#keepAlive!.ping(CRASH_PING)
  }

  /** Call this four times in each idle timeout. Pings a silent peer. */
  tick(): void {
    if (this.#session === undefined) return
    if (this.#keepAlive!.isSilent(this.#isReading(this.#session.connection)))
      this.#keepAlive!.ping()
  }

  /**
   * Whether the peer has read more since the last check. While the socket has unsent bytes, the operating
   * system takes more of them only as the peer reads.
   */
  #isReading({ sent, socket }: Connection): boolean {
    const isReading = this.#isFull && sent !== this.#sent
    this.#sent = sent
    this.#isFull = socket.writableLength > 0
    return isReading
  }

  /** Closes the connection without telling the peer why, and drops all messages to it. */
  close(): void {
    const session = this.#session
    this.#session = undefined
    session?.connection.close(
      new ConnectionFailure('peer-disconnected', 'this server closes the connection'),
    )
    this.#sender.close()
  }

  #lose(session: PeerSession, reason: ConnectionFailure): void {
    if (this.#session !== session) return
    this.#session = undefined
    this.#sender.close()
    if (isCrashAlert(reason)) this.#reportCrash()
    this.#report(reason)
    this.#isUp$.next(false)
  }

  #report({ code, message, cause }: ConnectionFailure): void {
    this.context.report(code, `lost ${showId(this.id)}: ${message}`, this.id, cause)
  }

  #reportCrash(): void {
    this.context.report('peer-crashed', `${showId(this.id)} exits with an error`, this.id)
  }

  #onFrame(
    { connection, incarnation }: PeerSession,
    { type, head, body, bodyCrc }: Frame,
  ): Malformed | void {
    switch (type) {
      case 'message': {
        const message = decode(head, body)
        if (message.type === 'malformed') return message
        const refusal = this.release.refusalOf(incarnation, message)
        if (refusal !== undefined) return connection.close(refusal)
        if (message.type === 'append' && message.batches.length === 1) {
          cacheChecksum(message.batches[0]!.bytes, bodyCrc)
        }
        this.#emit(message)
        return
      }
      case 'identity':
        return this.#onIdentity(decodeIdentity(head))
      case 'ping':
      case 'pong': {
        const number = decodeNumber(head)
        if (number < 0) return malformed(`a ${type} without a number`)
        if (type === 'pong') this.#pongs$.next(number)
        else if (number === CRASH_PING) this.#reportCrash()
        // Do not answer pings while the peer does not read: pongs would pile up.
        else if (connection.socket.writableLength < 2 * SOCKET_BYTES) {
          connection.write(frame('pong', encodeNumber(number)))
        }
        return
      }
      default:
        return malformed(`a frame of type ${type} on an open connection`)
    }
  }

  #onIdentity(identity: Identity | Malformed): Malformed | void {
    if ('type' in identity) return identity
    if (isSameIdentity(identity, this.#peerIdentity)) return
    this.#peerIdentity = identity
    this.#emitIdentity()
  }

  /**
   * Gives the peer's identity to this server's engine, in a message without a meaning: the peer may never
   * send one itself.
   */
  #emitIdentity(): void {
    if (this.isUp && this.#peerIdentity !== undefined) this.#emit(NO_CONTENT)
  }

  /** Timers depend on this notice, so the limit on the rate of reports must not drop it. */
  #emitSending(): void {
    this.context.emit({
      type: 'notice',
      source: 'transport',
      code: 'peer-sending',
      message: `a message of ${showId(this.id)} is still arriving`,
      peer: this.id,
    })
  }

  #emit(message: Message): void {
    const [from, to, identity] = [this.id, this.context.id, this.#peerIdentity]
    this.context.emit(
      identity === undefined ? { from, to, message } : { from, to, identity, message },
    )
  }

  /** Whether the connection answers a ping in time. */
  #isAlive({ connection }: PeerSession): Observable<boolean> {
    const { probeTimeout, scheduler } = this.context
    const number = ++this.#probes
    const answered$ = this.#pongs$.pipe(filter((pong) => pong === number))
    const closed$ = connection.end$.pipe(catchError(() => of(false)))
    connection.write(frame('ping', encodeNumber(number)))
    return merge(
      answered$.pipe(map(() => true)),
      closed$,
      timer(probeTimeout, scheduler).pipe(map(() => false)),
    ).pipe(take(1))
  }

  #reportUnsent(fault: string): void {
    this.context.report('bad-message', `to ${showId(this.id)}, not sent: ${fault}`, this.id)
  }
}
