import {
  catchError,
  defer,
  finalize,
  merge,
  take,
  tap,
  throwError,
  timeout,
  type MonoTypeOperatorFunction,
  type Observable,
} from 'rxjs'
import type { Arena } from '../../lib/protocol/support/arena.ts'
import { Connection, type SocketLike } from './connection.ts'
import { ConnectionFailure, quote } from './failure.ts'
import { frame, type Frame, type FrameType } from './frame.ts'
import { decodeHello, decodeText, type Hello } from './hello.ts'
import type { ConnectionLimits } from './limits.ts'

/**
 * Runs `exchange` on a new connection. The connection stays open if that succeeds within `helloTimeout`, and
 * is closed otherwise. Errors with `ConnectionFailure`, which `onTimeout` makes if the exchange takes too long.
 */
export function runHandshake<T>(
  socket: SocketLike,
  { helloTimeout, scheduler }: Pick<ConnectionLimits, 'helloTimeout' | 'scheduler'>,
  exchange: (connection: Connection) => Observable<T>,
  bodies?: Arena,
  onTimeout: (message: string, connection: Connection) => ConnectionFailure = refusal,
): Observable<T> {
  return defer(() => {
    const connection = new Connection(socket, bodies)
    const late = () => onTimeout(`no handshake within ${helloTimeout} ms`, connection)
    let isKept = false
    return merge(connection.end$, exchange(connection)).pipe(
      timeout({ first: helloTimeout, scheduler, with: () => throwError(late) }),
      take(1),
      tap(() => (isKept = true)),
      finalize(() => {
        if (!isKept)
          connection.close(
            new ConnectionFailure('peer-disconnected', 'the connection is no longer needed'),
          )
      }),
    )
  })
}

/** Sends a frame, and emits the frame that answers it. */
export function sendAndReceive(
  connection: Connection,
  type: FrameType,
  head: Uint8Array,
): Observable<Frame> {
  connection.write(frame(type, head))
  return connection.next$
}

/** Tells the other end why it is refused, if the handshake fails for that reason. */
export const refuseOnFailure = <T>(connection: Connection): MonoTypeOperatorFunction<T> =>
  catchError((error: unknown) => {
    if (error instanceof ConnectionFailure && error.code === 'peer-refused')
      connection.refuse(error)
    throw error
  })

/** Reads the hello in a frame. Throws `ConnectionFailure` for a frame of another type. */
export function readHello(answer: Frame, expected: 'hello' | 'welcome'): Hello {
  if (answer.type !== expected) throw unexpectedFrame(answer, expected)
  const hello = decodeHello(answer.head)
  if ('type' in hello) throw new ConnectionFailure('bad-frame', hello.reason)
  return hello
}

/**
 * Throws `ConnectionFailure` unless the other end is who it says. `proven` is `undefined` where nobody has to
 * prove anything.
 */
export function checkProvenId({ from }: Hello, proven: string | undefined): void {
  if (proven === undefined || from === proven) return
  throw refusal(`it says that it is ${quote(from)}, but it has proved to be ${quote(proven)}`)
}

/** The failure for a frame that is not of the expected type. */
export function unexpectedFrame(answer: Frame, expected: string): ConnectionFailure {
  return answer.type === 'refuse'
    ? refusal(`it refused the connection: ${quote(decodeText(answer.head) ?? '')}`)
    : new ConnectionFailure('bad-frame', `a frame of type ${answer.type} instead of ${expected}`)
}

/** The failure for a server or client that must not connect. */
export const refusal = (message: string): ConnectionFailure =>
  new ConnectionFailure('peer-refused', message)
