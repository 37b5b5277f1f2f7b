import type { Socket } from 'node:net'
import {
  catchError,
  concat,
  defer,
  delayWhen,
  EMPTY,
  filter,
  first,
  identity,
  Observable,
  of,
  repeat,
  retry,
  switchMap,
  take,
  takeUntil,
  tap,
  throwError,
  timeout,
  timer,
  withLatestFrom,
  type MonoTypeOperatorFunction,
} from 'rxjs'
import { messageOf } from '../../../lib/protocol/errors.ts'
import type { Address } from '../../net/address.ts'
import { backoff } from '../../net/backoff.ts'
import { directReads } from '../../net/directReads.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import type { KnownNames } from '../../net/knownNames.ts'
import { clientHandshake, type LocalIdentity, type PeerConnection } from './handshake.ts'
import type { Peer } from './peer.ts'
import { handshakeFailure } from '../../net/security/security.ts'

export interface DialOptions extends LocalIdentity {
  readonly names: KnownNames
  readonly connectTimeout: number
  readonly backoff: readonly [min: number, max: number]
  readonly random: () => number
}

/**
 * Dials the peer whenever there is no connection to it, for as long as it is subscribed to. Both ends dial,
 * because perhaps only one can reach the other. The end that does not open connections waits a moment first,
 * so that usually one dial is enough. A peer that was learnt from a message is dialled at once, because the
 * message waits.
 *
 * Several addresses are tried one after another until the peer itself answers. The one that worked last goes
 * first.
 */
export function keepConnected(
  peer: Peer,
  addresses: readonly Address[],
  options: DialOptions,
  failed: (error: unknown, address: Address) => void,
): Observable<PeerConnection<Peer>> {
  let order = addresses
  const isDown$ = peer.isUp$.pipe(filter((isUp) => !isUp))
  const isUp$ = peer.isUp$.pipe(filter((isUp) => isUp))
  const dialAt = (address: Address): Observable<PeerConnection<Peer>> => {
    const socket$ = openSocket(peer, address, options, { reusesChunks: true }).pipe(
      takeUntil(isUp$),
    )
    return socket$.pipe(
      switchMap((socket) => clientHandshake(socket, peer, options)),
      tap(() => (order = [address, ...order.filter((other) => other !== address)])),
      // After the hello, the other end may be opening this very connection: only the end that opens may give
      // it up.
      peer.isOpenedHere ? takeUntil(isUp$) : identity,
      catchError((error: unknown) => {
        failed(error, address)
        return EMPTY
      }),
    )
  }
  const dial$ = defer(() => concat(...order.map(dialAt))).pipe(take(1))
  const { scheduler } = options
  return defer(() => {
    const pause = reconnectDelays(peer, options)
    return defer(() => {
      const start = scheduler.now()
      return isDown$.pipe(
        first(),
        delayWhen(() => timer(pause(scheduler.now() - start), scheduler)),
        withLatestFrom(peer.isUp$),
        filter(([, isUp]) => !isUp),
        switchMap(() => dial$),
      )
    }).pipe(repeat())
  })
}

/**
 * Returns a function for the delay before each dial. `lasted` is how long the last connection was open: a
 * long one resets the backoff.
 */
function reconnectDelays(
  peer: Peer,
  { backoff: range, random }: DialOptions,
): (lasted: number) => number {
  let attempt = peer.isOpenedHere || !peer.isConfigured ? -1 : 1
  return (lasted) => {
    attempt = lasted >= range[1] ? 1 : attempt + 1
    return attempt === 0 ? 0 : backoff(attempt, range, random)
  }
}

type SocketOptions = Pick<DialOptions, 'security' | 'names' | 'connectTimeout' | 'scheduler'>

/**
 * Emits a socket to the peer that is ready, after the TLS handshake if there is one. With `reusesChunks` it reads
 * faster, under the conditions of {@link directReads}.
 */
export const openSocket = (
  peer: Pick<Peer, 'id'>,
  address: Address,
  options: SocketOptions,
  { reusesChunks = false } = {},
): Observable<Socket> =>
  defer(() => {
    // A dial begins only after the one before has failed, so only the latest reads.
    let latest: Socket
    const onread = reusesChunks ? directReads(() => latest) : undefined
    return options.security
      .dials({ ...address, lookup: options.names.lookup, onread }, peer.id)
      .map((dial) => socketOf(() => (latest = dial()), options).pipe(againIfReset))
      .reduceRight((next$, socket$) => socket$.pipe(ifRefused(next$)))
  })

/** A server that stops resets its unfinished handshakes, so only a second reset shows a refusal. */
const againIfReset = retry<Socket>({
  count: 1,
  delay: (error: unknown) => (isReset(error) ? of(0) : throwError(() => error)),
})

const isReset = (error: unknown): boolean =>
  error instanceof ConnectionFailure &&
  error.code === 'peer-refused' &&
  ['ECONNRESET', 'EPIPE'].includes((error.cause as NodeJS.ErrnoException | undefined)?.code ?? '')

/** Tries another key. If that fails too, the first error counts: its key was the likeliest. */
const ifRefused = (next$: Observable<Socket>): MonoTypeOperatorFunction<Socket> =>
  catchError((error: unknown) => {
    const error$ = throwError(() => error)
    const isRefused = error instanceof ConnectionFailure && error.code === 'peer-refused'
    return isRefused ? next$.pipe(catchError(() => error$)) : error$
  })

function socketOf(dial: () => Socket, options: SocketOptions): Observable<Socket> {
  const { security, connectTimeout, scheduler } = options
  return new Observable<Socket>((subscriber) => {
    const socket = dial()
    let isConnected = false
    let isKept = false
    socket.once('connect', () => (isConnected = true))
    socket.on('error', (cause) => {
      const failure = isConnected
        ? handshakeFailure(cause, security)
        : unreachable(messageOf(cause), cause)
      subscriber.error(failure)
    })
    socket.once('close', () => subscriber.error(unreachable('the connection was closed')))
    socket.once(security.connectEvent, () => {
      isKept = true
      socket.setNoDelay(true)
      subscriber.next(socket)
      subscriber.complete()
    })
    subscriber.add(() => {
      if (!isKept) socket.destroy()
    })
  }).pipe(
    timeout({
      first: connectTimeout,
      scheduler,
      with: () => throwError(() => unreachable(`no connection within ${connectTimeout} ms`)),
    }),
  )
}

const unreachable = (message: string, cause?: Error): ConnectionFailure =>
  new ConnectionFailure('peer-unreachable', message, { cause })
