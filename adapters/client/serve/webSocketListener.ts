import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import {
  catchError,
  concatMap,
  defer,
  EMPTY,
  from,
  fromEvent,
  map,
  mergeMap,
  Observable,
  of,
  tap,
  throwError,
  zip,
  type OperatorFunction,
} from 'rxjs'
import type { Awaitable } from '../../../lib/types/durableMachine.ts'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { readHello, refusal, sendAndReceive } from '../../net/handshake.ts'
import { HandshakeLimiter } from '../../net/handshakeLimiter.ts'
import type { Hello } from '../../net/hello.ts'
import { serverStops } from './admit.ts'
import { acceptClient, type AuthenticatedClient } from './clientHandshake.ts'
import { createChallenge, toHex, type HmacAuth } from '../protocol/hmacAuth.ts'
import { NEEDS_LEADER, refusalFrame } from '../protocol/refusals.ts'
import { ClientRefusal } from './clientRefusal.ts'
import { handshakesThatFit, holdConnection, noRoomToConnect } from './connectionMemory.ts'
import { LOGIN_PROOF } from '../protocol/loginProof.ts'
import { admittedUser, proveLogin, type Admission } from './proveLogin.ts'
import { RequestChecks } from './requestChecks.ts'
import type { Arrival, ConnectionHooks } from './serveConnections.ts'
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
  readonly checkRequest: (request: IncomingMessage) => Awaitable<Admission>
}

type AcceptOptions = WebSocketListenerOptions & ListenerConfig & { readonly mayStay: () => boolean }

/** Bytes not sent yet at which pings of the WebSocket protocol get no answer. */
const UNSENT_BYTES = 64 * 1024

/** Turns upgrade requests into authenticated clients. A failure ends that one connection, and is reported. */
export function acceptWebSockets(
  id: string,
  options: AcceptOptions,
  hooks: ConnectionHooks,
): OperatorFunction<Upgrade, Arrival> {
  return (upgrades$) =>
    new Observable((subscriber) => {
      const limiter = new HandshakeLimiter('clients', handshakesThatFit())
      const accept = upgradeToWebSocket(options, limiter, hooks)
      const clients$ = upgrades$.pipe(
        mergeMap((upgrade) =>
          accept(upgrade).pipe(
            concatMap((stream) => {
              const checks = new RequestChecks(hooks.reportCheck)
              return acceptClient(stream, id, options, {
                // What the checks use may have stopped already.
                authenticate: (it) =>
                  hooks.endings.isClosing
                    ? throwError(serverStops)
                    : admitAndAuthenticate(it, upgrade, options, checks),
                admit: hooks.admit,
                pacer: hooks.pacer,
                checks,
              })
            }),
            tap(limiter.releaseFor(upgrade.socket)),
            map((client) => ({
              ...client,
              address: addressOf(upgrade, options),
              request: upgrade.request,
            })),
            catchError((cause: unknown) => {
              hooks.entrance.onFailure(addressOf(upgrade, options) ?? 'an unknown address', cause)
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

const offers = ({ headers }: IncomingMessage, protocol: string): boolean =>
  (headers['sec-websocket-protocol'] ?? '').split(/\s*,\s*/).includes(protocol)

/** Opens WebSockets, within the limits on file descriptors, memory and unfinished handshakes. */
function upgradeToWebSocket(
  { WebSocketServer, scheduler, proxies, mayStay }: AcceptOptions,
  limiter: HandshakeLimiter,
  { role }: ConnectionHooks,
): (upgrade: Upgrade) => Observable<WebSocketStream> {
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    autoPong: false,
    maxPayload: MESSAGE_BYTES,
    handleProtocols: () => SUBPROTOCOL,
  })
  return (upgrade) =>
    new Observable((subscriber) => {
      const { request, socket, head } = upgrade
      const refuse = (refusal: ClientRefusal): void => {
        sayFull(server, upgrade, refusal.message)
        subscriber.error(refusal)
      }
      if (!offers(request, SUBPROTOCOL)) {
        rejectUpgrade(socket, 400, `this server speaks the subprotocol ${SUBPROTOCOL}`)
        return subscriber.complete()
      }
      if (offers(request, NEEDS_LEADER) && !role.canServe) {
        rejectUpgrade(socket, 503, 'this server is cut off, lags, or is a witness')
        return subscriber.complete()
      }
      if (!mayStay()) {
        sayFull(server, upgrade, 'too many connections')
        return subscriber.complete()
      }
      if (!holdConnection(socket, request)) return refuse(noRoomToConnect())
      subscriber.add(fromEvent(socket, 'close').subscribe(() => subscriber.complete()))
      limiter.whenFree(socket, () => {
        if (!limiter.tryAcquire(socket, proxies.visitorOf(request)))
          return refuse(new ClientRefusal('full', 'too many unfinished handshakes'))
        server.handleUpgrade(request, socket, head, (webSocket) => {
          answerPings(webSocket, socket)
          subscriber.next(new WebSocketStream(webSocket, scheduler, socket))
          subscriber.complete()
        })
      })
    })
}

function sayFull(
  server: InstanceType<WebSocketServerConstructor>,
  { request, socket, head }: Upgrade,
  text: string,
): void {
  server.handleUpgrade(request, socket, head, (webSocket) => {
    webSocket.addEventListener('error', () => undefined)
    webSocket.send(refusalFrame(text, 'accept-failed'))
    webSocket.close(1000)
    // No limit counts this socket, so do not wait for the client.
    socket.end(() => socket.destroy())
  })
}

/** A listener within the handshake would keep all of that in memory. */
function answerPings(webSocket: ServedWebSocket, socket: Socket): void {
  webSocket.on('ping', (data) => {
    if (socket.writableLength <= UNSENT_BYTES) webSocket.pong(data)
  })
}

function admitAndAuthenticate(
  connection: Connection,
  upgrade: Upgrade,
  options: WebSocketListenerOptions,
  checks: RequestChecks,
): Observable<AuthenticatedClient> {
  const admitted$ = defer(() => {
    // A refusal goes over the open WebSocket, because browsers show a page nothing of an HTTP error.
    checkUpgrade(upgrade.request, options)
    return checks.ask('checkRequest', () => options.checkRequest(upgrade.request))
  }).pipe(map(admittedUser))
  // The hello can arrive during the check, and the reader reuses its bytes.
  const hello$ = connection.next$.pipe(map((first) => ({ ...first, head: first.head.slice() })))
  const needsSecret$ = checks.ask('needsSecret', () => options.needsSecret(upgrade.request))
  return zip(admitted$, hello$).pipe(
    concatMap(([user, first]) => {
      const hello = readHello(first, 'hello')
      // A client that has a secret waits for the server's proof, even if it needs none itself.
      return (hello.incarnation === '1' ? needsSecret$ : of(true)).pipe(
        concatMap((needsSecret) =>
          options.auth === undefined || needsSecret === false
            ? of({ hello, incarnation: '1' })
            : authenticate(connection, hello, first.head, options.auth),
        ),
        map((client) =>
          offers(upgrade.request, LOGIN_PROOF)
            ? { ...client, loginProof: proveLogin(upgrade.request, user, hello.from) }
            : client,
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
