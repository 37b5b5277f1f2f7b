import { catchError, map, type Observable } from 'rxjs'
import { Arena } from '../../../lib/protocol/support/arena.ts'
import type { Connection, SocketLike } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { frame } from '../../net/frame.ts'
import { runHandshake } from '../../net/handshake.ts'
import { encodeHello, type Hello } from '../../net/hello.ts'
import type { ConnectionLimits } from '../../net/limits.ts'
import { ClientRefusal } from './clientRefusal.ts'
import type { Pacer } from './pacer.ts'
import type { Arrival } from './serveConnections.ts'

/** A client that has passed authentication. */
export interface AuthenticatedClient {
  readonly hello: Hello
  /** The server's own proof, which its welcome carries; '1' without a secret. */
  readonly incarnation: string
  /** Takes the place of the client's name in the welcome. */
  readonly loginProof?: string
}

/** What a listener adds to the handshake. */
interface Steps {
  /** Reads the hello. */
  readonly authenticate: (connection: Connection) => Observable<AuthenticatedClient>
  /** Throws `ConnectionFailure` for a client that must not connect. */
  readonly admit: (hello: Hello) => void
  readonly pacer: Pacer
  readonly checks?: { readonly pending: string | undefined }
}

/** Runs the server's part of a handshake with a client. Errors with `ConnectionFailure`, after telling the client why. */
export function acceptClient(
  socket: SocketLike,
  id: string,
  limits: Pick<ConnectionLimits, 'helloTimeout' | 'scheduler'>,
  { authenticate, admit, pacer, checks }: Steps,
): Observable<Pick<Arrival, 'connection' | 'name'>> {
  const refuse = (connection: Connection, refusal: ClientRefusal): ClientRefusal => {
    connection.write(refusal.frame)
    connection.end(refusal)
    return refusal
  }
  const exchange = (connection: Connection) =>
    authenticate(connection).pipe(
      pacer.inTurn(),
      map(({ hello, incarnation, loginProof }) => {
        admit(hello)
        const { cluster, from: name } = hello
        const to = loginProof ?? name
        connection.write(frame('welcome', encodeHello({ cluster, from: id, to, incarnation })))
        return { connection, name }
      }),
      catchError((error: unknown) => {
        if (error instanceof ClientRefusal) throw refuse(connection, error)
        if (!(error instanceof ConnectionFailure) || error.code !== 'peer-refused') throw error
        throw refuse(connection, new ClientRefusal('login', error.message, { cause: error.cause }))
      }),
    )
  const late = (message: string): ClientRefusal =>
    checks?.pending === undefined
      ? new ClientRefusal('handshake', message)
      : new ClientRefusal('checkFailed', `${message}, because ${checks.pending} has not answered`)
  return runHandshake(socket, limits, exchange, new Arena(0), (message, connection) =>
    refuse(connection, late(message)),
  )
}
