import type { Server, Socket } from 'node:net'
import { filter, fromEvent, merge, Observable, Subject, takeUntil, timer } from 'rxjs'
import { messageOf } from '../../lib/protocol/errors.ts'
import { isLoopback, showAddress, type Address } from './address.ts'
import { peerPortDescriptors } from '../disk/descriptors.ts'
import { ListenError } from './failure.ts'
import { reportFailure, type Report } from './notices.ts'
import { HandshakeLimiter, keyOf } from './handshakeLimiter.ts'
import type { ConnectionLimits } from './limits.ts'
import { handshakeFailure, type Security } from './security/security.ts'

/**
 * A new connection after its TLS handshake, if there is one. It counts as an unfinished handshake until
 * `release` is called.
 */
export interface AcceptedSocket {
  readonly socket: Socket
  readonly server: Server
  /** The other end's IP address. */
  readonly host: string
  readonly release: () => void
}

/**
 * Listens, and emits new connections. Closes those for which `mayStay` returns false. Errors with
 * `ListenError` if it cannot listen; a later failure ends one connection and is reported.
 */
export function acceptConnections(
  security: Security,
  address: Address,
  { helloTimeout, scheduler }: Pick<ConnectionLimits, 'helloTimeout' | 'scheduler'>,
  report: Report,
  who: 'peers' | 'clients' = 'peers',
  mayStay = peerPortDescriptors(),
): Observable<AcceptedSocket> {
  return new Observable((subscriber) => {
    const server = security.createServer()
    const limiter = new HandshakeLimiter(who)
    const ready$ = new Subject<unknown>()
    /** Emits if the TLS handshake of a connection takes too long. */
    const overdue = (raw: Socket): Observable<unknown> => {
      const key = keyOf(raw)
      const end$ = merge(ready$.pipe(filter((ready) => ready === key)), fromEvent(raw, 'close'))
      return timer(helloTimeout, scheduler).pipe(takeUntil(end$))
    }
    const refuse = (raw: Socket, reason: string): void => {
      report('peer-refused', `${hostOf(raw)}: ${reason}`)
      raw.destroy()
    }
    server.on('error', (cause: Error) => {
      if (server.listening) report('accept-failed', messageOf(cause), undefined, cause)
      else subscriber.error(new ListenError(showAddress(address), cause))
    })
    server.on('listening', () => {
      // Older versions of Node.js do not stop looking up a host name when they close.
      if (subscriber.closed) server.close()
      else report('listening', `listening for ${who} on ${boundTo(server)}`)
    })
    server.on('connection', (raw: Socket) => {
      if (!mayStay()) return void raw.destroy()
      const host = hostOf(raw)
      const mayBeProxy = who === 'clients' && isLoopback({ host, port: 0 })
      if (!limiter.tryAcquire(raw, mayBeProxy ? undefined : host))
        return refuse(raw, 'too many unfinished handshakes')
      subscriber.add(
        overdue(raw).subscribe(() => refuse(raw, `no TLS handshake within ${helloTimeout} ms`)),
      )
    })
    server.on('tlsClientError', (cause: NodeJS.ErrnoException, socket: Socket) => {
      // A client that hangs up refuses nothing: it may have found another connection.
      if (cause.code !== 'ECONNRESET')
        reportFailure(report, hostOf(socket), handshakeFailure(cause, security))
      socket.destroy()
    })
    server.on(security.acceptEvent, (socket: Socket) => {
      if (socket.destroyed) return
      ready$.next(keyOf(socket))
      subscriber.next({ socket, server, host: hostOf(socket), release: limiter.releaseFor(socket) })
    })
    // Workers of a `node:cluster`, as under pm2, must not share the port of one server.
    server.listen({ ...listenOptions(address), exclusive: who === 'peers' })
    subscriber.add(() => server.close())
    subscriber.add(() => limiter.clear())
  })
}

/** Without a host, Node.js listens on `::`, and on `0.0.0.0` if the machine has no IPv6. */
const listenOptions = ({ host, port }: Address) => (host === '::' ? { port } : { host, port })

const hostOf = ({ remoteAddress }: Socket): string => remoteAddress ?? 'an unknown address'

function boundTo(server: Server): string {
  const bound = server.address()
  return bound === null || typeof bound === 'string'
    ? String(bound)
    : showAddress({ host: bound.address, port: bound.port })
}
