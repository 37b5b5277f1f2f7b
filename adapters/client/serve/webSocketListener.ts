import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import {
  catchError,
  concatMap,
  defer,
  EMPTY,
  from,
  map,
  mergeMap,
  Observable,
  of,
  tap,
  zip,
  type OperatorFunction,
} from 'rxjs'
import { messageOf } from '../../../lib/protocol/errors.ts'
import { isPending } from '../../../lib/support/commandRules.ts'
import type { Awaitable } from '../../../lib/types/durableMachine.ts'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { readHello, refusal, sendAndReceive } from '../../net/handshake.ts'
import { HandshakeLimiter } from '../../net/handshakeLimiter.ts'
import type { Hello } from '../../net/hello.ts'
import { acceptClient, type AuthenticatedClient } from './clientHandshake.ts'
import { createChallenge, toHex, type HmacAuth } from '../protocol/hmacAuth.ts'
import { reportRefusal, type Arrival, type ConnectionHooks } from './serveConnections.ts'
import type { ListenerConfig } from './listenerConfig.ts'
import { checkUpgrade, type UpgradeRules } from './upgradeRules.ts'
import { rejectUpgrade, type Upgrade } from './httpUpgrade.ts'
import {
  MESSAGE_BYTES,
  SUBPROTOCOL,
  WebSocketStream,
  type WebSocketLike,
} from '../protocol/webSocketStream.ts'

/** The part of `WebSocketServer` of the package `ws` that is used. */
export type WebSocketServerConstructor = new (options: {
  readonly noServer: true
  readonly clientTracking: false
  readonly perMessageDeflate: false
  readonly autoPong: false
  readonly maxPayload: number
  readonly handleProtocols: () => string
}) => {
  handleUpgrade(
    request: IncomingMessage,
    socket: Socket,
    head: Uint8Array,
    accept: (socket: ServedWebSocket) => void,
  ): void
}

interface ServedWebSocket extends WebSocketLike {
  on(event: 'ping', listener: (data: Uint8Array) => void): unknown
  pong(data: Uint8Array): void
}

/** Which WebSockets are accepted. */
export interface WebSocketListenerOptions extends UpgradeRules {
  readonly WebSocketServer: WebSocketServerConstructor
  readonly path: string
  readonly auth: HmacAuth | undefined
  readonly needsSecret: (request: IncomingMessage) => Awaitable<boolean>
  readonly checkRequest: (request: IncomingMessage) => Awaitable<string | undefined>
}

/** Bytes not sent yet at which pings of the WebSocket protocol get no answer. */
const UNSENT_BYTES = 64 * 1024

/** Turns upgrade requests into authenticated clients. A failure ends that one connection, and is reported. */
export function acceptWebSockets(
  id: string,
  options: WebSocketListenerOptions & ListenerConfig,
  hooks: ConnectionHooks,
): OperatorFunction<Upgrade, Arrival> {
  return (upgrades$) =>
    new Observable((subscriber) => {
      const limiter = new HandshakeLimiter('clients')
      const accept = upgradeToWebSocket(options, limiter)
      const clients$ = upgrades$.pipe(
        mergeMap((upgrade) =>
          accept(upgrade).pipe(
            concatMap((stream) =>
              acceptClient(stream, id, options, hooks.admit, (connection) =>
                admitAndAuthenticate(connection, upgrade, options, hooks),
              ),
            ),
            tap(limiter.releaseFor(upgrade.socket)),
            map((client) => ({
              ...client,
              address: addressOf(upgrade, options),
              request: upgrade.request,
            })),
            catchError((cause: unknown) => {
              reportRefusal(
                hooks.report,
                addressOf(upgrade, options) ?? 'an unknown address',
                cause,
              )
              return EMPTY
            }),
          ),
        ),
      )
      subscriber.add(clients$.subscribe(subscriber))
      subscriber.add(() => limiter.clear())
    })
}

/** Rights may depend on the address, and a proxy that nobody has named may pass on a forged header. */
const addressOf = ({ request, socket }: Upgrade, { proxies }: UpgradeRules): string | undefined =>
  (proxies.isNamed(request) ? proxies.visitorOf(request) : undefined) ?? socket.remoteAddress

/** Opens WebSockets, within the limit on unfinished handshakes. */
function upgradeToWebSocket(
  { WebSocketServer, scheduler, proxies }: WebSocketListenerOptions & ListenerConfig,
  limiter: HandshakeLimiter,
): (upgrade: Upgrade) => Observable<WebSocketStream> {
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    autoPong: false,
    maxPayload: MESSAGE_BYTES,
    handleProtocols: () => SUBPROTOCOL,
  })
  return ({ request, socket, head }) =>
    new Observable((subscriber) => {
      const offered = (request.headers['sec-websocket-protocol'] ?? '').split(/\s*,\s*/)
      if (!offered.includes(SUBPROTOCOL)) {
        rejectUpgrade(socket, 400, `this server speaks the subprotocol ${SUBPROTOCOL}`)
        return subscriber.complete()
      }
      if (!limiter.tryAcquire(socket, proxies.visitorOf(request))) {
        rejectUpgrade(socket, 503, 'too many unfinished handshakes')
        return subscriber.error(refusal('too many unfinished handshakes'))
      }
      socket.once('close', () => subscriber.complete())
      server.handleUpgrade(request, socket, head, (webSocket) => {
        webSocket.on('ping', (data) => {
          if (socket.writableLength <= UNSENT_BYTES) webSocket.pong(data)
        })
        subscriber.next(new WebSocketStream(webSocket, scheduler, socket))
        subscriber.complete()
      })
    })
}

function admitAndAuthenticate(
  connection: Connection,
  upgrade: Upgrade,
  options: WebSocketListenerOptions,
  { reportCheck }: ConnectionHooks,
): Observable<AuthenticatedClient> {
  const ask = <T>(name: string, check: () => Awaitable<T>): Observable<T> =>
    defer(() => {
      const answer = check()
      if (!isPending(answer)) return of(answer)
      const late = `${name} had not answered when the handshake ended: make it faster, or raise helloTimeout (default: 1 s) on server and client`
      return from(answer).pipe(tap({ unsubscribe: () => reportCheck(late) }))
    }).pipe(
      tap({
        error: (error: unknown) =>
          reportCheck(`${name} threw an error, which closes the connection: ${messageOf(error)}`),
      }),
    )
  const admitted$ = defer(() => {
    // A refusal goes over the open WebSocket, because browsers show a page nothing of an HTTP error.
    checkUpgrade(upgrade.request, options)
    return ask('checkRequest', () => options.checkRequest(upgrade.request))
  }).pipe(
    tap((reason) => {
      if (reason === undefined) return
      if (typeof reason === 'string') throw refusal(reason)
      throw refusal('checkRequest refuses it: only `undefined` admits a client')
    }),
  )
  // The hello can arrive during the check, and the reader reuses its bytes.
  const hello$ = connection.next$.pipe(map((first) => ({ ...first, head: first.head.slice() })))
  const needsSecret$ = ask('needsSecret', () => options.needsSecret(upgrade.request))
  return zip(admitted$, hello$).pipe(
    concatMap(([, first]) => {
      const hello = readHello(first, 'hello')
      // A client that has a secret waits for the server's proof, even if it needs none itself.
      return (hello.incarnation === '1' ? needsSecret$ : of(true)).pipe(
        concatMap((needsSecret) =>
          options.auth === undefined || needsSecret === false
            ? of({ hello, incarnation: '1' })
            : authenticate(connection, hello, first.head, options.auth),
        ),
      )
    }),
  )
}

/** Has the client prove that it knows the secret. */
function authenticate(
  connection: Connection,
  hello: Hello,
  signedHello: Uint8Array,
  auth: HmacAuth,
): Observable<AuthenticatedClient> {
  const challenge = createChallenge()
  return sendAndReceive(connection, 'challenge', challenge).pipe(
    concatMap(({ type, head }) => {
      if (type !== 'proof')
        throw new ConnectionFailure('bad-frame', `a frame of type ${type} instead of proof`)
      return from(auth.verify(head, 'client', signedHello, challenge))
    }),
    concatMap((isProven) => {
      if (!isProven) throw refusal('the secret is wrong')
      return from(auth.sign('server', signedHello, challenge))
    }),
    map((own) => ({ hello, incarnation: toHex(own) })),
  )
}
