import { map, type Observable } from 'rxjs'
import { Arena } from '../../../lib/protocol/support/arena.ts'
import type { Connection, SocketLike } from '../../net/connection.ts'
import { frame } from '../../net/frame.ts'
import { refuseOnFailure, runHandshake } from '../../net/handshake.ts'
import { encodeHello, type Hello } from '../../net/hello.ts'
import type { ConnectionLimits } from '../../net/limits.ts'
import { SLAB_BYTES } from '../protocol/frameWriter.ts'
import type { Arrival } from './serveConnections.ts'

/** A client that has passed authentication. */
export interface AuthenticatedClient {
  readonly hello: Hello
  /** The server's own proof, which its welcome carries; '1' without a secret. */
  readonly incarnation: string
}

/**
 * Runs the server's part of a handshake with a client. `authenticate` reads the hello, and `admit` throws
 * `ConnectionFailure` for a client that must not connect. Errors with `ConnectionFailure`, after telling the
 * client why.
 */
export const acceptClient = (
  socket: SocketLike,
  id: string,
  limits: Pick<ConnectionLimits, 'helloTimeout' | 'scheduler'>,
  admit: (hello: Hello) => void,
  authenticate: (connection: Connection) => Observable<AuthenticatedClient>,
): Observable<Pick<Arrival, 'connection' | 'name'>> =>
  runHandshake(
    socket,
    limits,
    (connection) =>
      authenticate(connection).pipe(
        map(({ hello, incarnation }) => {
          admit(hello)
          const { cluster, from: to } = hello
          const welcome = encodeHello({ cluster, from: id, to, incarnation })
          connection.write(frame('welcome', welcome))
          return { connection, name: to }
        }),
        refuseOnFailure(connection),
      ),
    new Arena(SLAB_BYTES),
  )
