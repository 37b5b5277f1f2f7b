import type { Socket } from 'node:net'
import { concatMap, defer, filter, map, of, tap, type Observable, type SchedulerLike } from 'rxjs'
import { Arena } from '../../../lib/protocol/support/arena.ts'
import type { Connection } from '../../net/connection.ts'
import { quote, type ConnectionFailure } from '../../net/failure.ts'
import { frame, type Frame } from '../../net/frame.ts'
import {
  checkProvenId,
  readHello,
  refusal,
  refuseOnFailure,
  runHandshake,
  sendAndReceive,
  unexpectedFrame,
} from '../../net/handshake.ts'
import { decodeNumber, encodeHello, encodeNumber, type Hello } from '../../net/hello.ts'
import { ANY_SERVER } from '../../net/security/identity.ts'
import type { Security } from '../../net/security/security.ts'
import type { ReleaseCheck } from './releaseCheck.ts'

/** What a handshake needs to know of the server at the other end. */
export interface HandshakePeer {
  readonly id: string
  /** Whether this end opens the connections with the peer: the server with the smaller id does. */
  readonly isOpenedHere: boolean
  readonly release: Pick<ReleaseCheck, 'checkHello'>
  /** The number of the next connection that this end opens. */
  readonly nextNumber: () => number
  /**
   * Emits when a new connection of this incarnation may replace the present one. Errors with
   * `ConnectionFailure`.
   */
  readonly admit: (incarnation: string) => Observable<unknown>
}

/** A connection on which both ends are authenticated, and which one of them has opened. */
export interface PeerSession {
  readonly connection: Connection
  readonly incarnation: string
  /** The connections between two servers are numbered: the greater number is the newer one. */
  readonly number: number
}

export interface PeerConnection<P> extends PeerSession {
  readonly peer: P
}

/** What this server says of itself, and how it checks the other end. */
export interface LocalIdentity {
  readonly id: string
  readonly cluster: string
  readonly incarnation: string
  readonly security: Security
  /** Milliseconds for the whole handshake. */
  readonly helloTimeout: number
  readonly slabBytes: number
  readonly scheduler: SchedulerLike
}

/**
 * The handshake of the end that dialled `peer`. Errors with `ConnectionFailure`, and closes the socket then.
 */
export function clientHandshake<P extends HandshakePeer>(
  socket: Socket,
  peer: P,
  self: LocalIdentity,
): Observable<PeerConnection<P>> {
  return withPeer(socket, self, (connection) =>
    defer(() => {
      const proven = self.security.authenticatedId(socket)
      return sendAndReceive(connection, 'hello', helloTo(peer.id, self)).pipe(
        map((answer) => {
          const hello = readHello(answer, 'welcome')
          if (hello.from !== peer.id) throw wrongServer(peer.id, hello.from)
          checkHello(hello, proven, self)
          peer.release.checkHello(hello.incarnation)
          return hello
        }),
      )
    }).pipe(concatMap((hello) => open(connection, peer, hello))),
  )
}

/**
 * The handshake of the end that was dialled. `findPeer` returns the server with an id, or throws
 * `ConnectionFailure`. Errors with `ConnectionFailure`, and closes the socket then.
 */
export function serverHandshake<P extends HandshakePeer>(
  socket: Socket,
  findPeer: (id: string) => P,
  self: LocalIdentity,
  replyTo: (probe: Frame) => Uint8Array,
): Observable<PeerConnection<P>> {
  return withPeer(socket, self, (connection) =>
    defer(() => {
      const proven = self.security.authenticatedId(socket)
      return connection.next$.pipe(
        // A probe never finishes the handshake, so the limits on handshakes apply to it until it hangs up.
        tap((first) => first.type === 'probe' && connection.write(replyTo(first))),
        filter(({ type }) => type !== 'probe'),
        map((first) => {
          const hello = readHello(first, 'hello')
          checkHello(hello, proven, self)
          return hello
        }),
      )
    }).pipe(
      concatMap((hello) => {
        const peer = findPeer(hello.from)
        peer.release.checkHello(hello.incarnation)
        return peer.admit(hello.incarnation).pipe(
          tap(() => connection.write(frame('welcome', helloTo(peer.id, self)))),
          concatMap(() => open(connection, peer, hello)),
        )
      }),
      refuseOnFailure(connection),
    ),
  )
}

/**
 * The server with the smaller id opens the connection, whichever dialled, and numbers it. So both ends agree
 * which of two connections is the newer (docs/internals/peer-protocol.md).
 */
function open<P extends HandshakePeer>(
  connection: Connection,
  peer: P,
  { incarnation }: Hello,
): Observable<PeerConnection<P>> {
  if (peer.isOpenedHere) {
    const number = peer.nextNumber()
    connection.write(frame('open', encodeNumber(number)))
    return of({ connection, peer, incarnation, number })
  }
  return connection.next$.pipe(
    map((answer) => {
      const number = answer.type === 'open' ? decodeNumber(answer.head) : -1
      if (number < 0) throw unexpectedFrame(answer, 'open')
      return { connection, peer, incarnation, number }
    }),
  )
}

const helloTo = (to: string, { cluster, id: from, incarnation }: LocalIdentity): Uint8Array =>
  encodeHello({ cluster, from, to, incarnation })

/**
 * Throws `ConnectionFailure` unless the other end belongs to this cluster, looks for this server and is who
 * it says.
 */
function checkHello(hello: Hello, proven: string | undefined, self: LocalIdentity): void {
  if (hello.cluster !== self.cluster) {
    throw refusal(
      `it belongs to cluster ${quote(hello.cluster)}, and this server to ${quote(self.cluster)}`,
    )
  }
  if (hello.from === self.id)
    throw refusal(`it has the id ${quote(self.id)}, which is this server's`)
  if (hello.to !== self.id) throw wrongServer(hello.to, self.id)
  // With a secret, `proven` is what the other end claims, and any holder of the secret can claim any id.
  if (proven !== ANY_SERVER) checkProvenId(hello, proven)
}

const wrongServer = (expected: string, actual: string): ConnectionFailure =>
  refusal(`dialled as ${quote(expected)}, but it is ${quote(actual)}`)

const withPeer = <T>(
  socket: Socket,
  self: LocalIdentity,
  exchange: (connection: Connection) => Observable<T>,
): Observable<T> => runHandshake(socket, self, exchange, new Arena(self.slabBytes))
