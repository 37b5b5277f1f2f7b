import { concatMap, defer, from, map, Observable, of, throwError, timeout } from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import { checkSecret } from '../../net/limits.ts'
import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import type { Frame } from '../../net/frame.ts'
import { refusal, sendAndReceive } from '../../net/handshake.ts'
import { randomId, type ClientConfig } from './clientConfig.ts'
import { CHALLENGE_BYTES, toHex, type Signer } from '../protocol/hmacAuth.ts'
import {
  clientHello,
  runClientHandshake,
  unreachable,
  type ParseEndpoint,
  type ConnectedServer,
} from './endpoint.ts'
import type { Login } from './login.ts'
import { webSocketUrl } from './webSocketUrl.ts'
import { decodeLoginProof, LOGIN_PROOF } from '../protocol/loginProof.ts'
import { NEEDS_LEADER, READS_CODES, readWelcome } from '../protocol/refusals.ts'
import { tokenProtocol } from '../protocol/token.ts'
import {
  failureIn,
  SUBPROTOCOL,
  WebSocketStream,
  type WebSocketLike,
} from '../protocol/webSocketStream.ts'

/** The `WebSocket` class. */
export type WebSocketConstructor = new (url: string, protocols: string[]) => WebSocketLike

/** Returns a function that opens a WebSocket to the URL. Throws `ConfigError`. */
export type WebSocketDialer = (url: URL) => (protocols: string[]) => WebSocketLike

export const runtimeWebSocket = (): WebSocketConstructor | undefined =>
  (globalThis as { WebSocket?: WebSocketConstructor }).WebSocket

export const dialWith =
  (Socket = runtimeWebSocket()): WebSocketDialer =>
  ({ href }) => {
    if (typeof Socket === 'function') return (protocols) => new Socket(href, protocols)
    throw new ConfigError('WebSocket', Socket, 'a WebSocket class')
  }

/** Connects to URLs, and in a page to paths. Throws `ConfigError`. */
export function webSocketConnector(
  config: ClientConfig,
  createAuth: (secret: Uint8Array<ArrayBuffer>) => Signer,
  dialer: WebSocketDialer,
): ParseEndpoint {
  const auth = config.secret === undefined ? undefined : createAuth(checkSecret(config.secret))
  return (text) => {
    const url = webSocketUrl(text, config)
    if (url === undefined) return undefined
    checkCredentials(config)
    const dial = dialer(url)
    const connectWith = (login: Login, wishes: readonly string[]) => {
      const shown = login.token === undefined ? [] : [tokenProtocol(login.token)]
      return openWebSocket(
        () => dial([SUBPROTOCOL, ...shown, LOGIN_PROOF, READS_CODES, ...wishes]),
        config,
      ).pipe(
        concatMap((stream) =>
          runClientHandshake(stream, config, (connection) =>
            clientHandshake(connection, config, auth),
          ),
        ),
        map((server) => ({ ...server, login: { ...login, ...server.login } })),
      )
    }
    const connect = (login?: Login, ...wishes: string[]) =>
      (login ? of(login) : config.logins.ask()).pipe(concatMap((it) => connectWith(it, wishes)))
    return {
      name: url.href,
      kind: url.protocol === 'wss:' ? 'wss' : 'ws',
      connect,
      connectElsewhere: () => connect(undefined, NEEDS_LEADER),
    }
  }
}

function checkCredentials({ secret, tls }: ClientConfig): void {
  if (tls !== undefined) {
    throw new ConfigError('tls', 'given for a WebSocket', '`secret`: certificates are for TCP')
  }
  if (secret !== undefined && globalThis.crypto.subtle === undefined) {
    const shown = 'given on a page that is not secure'
    throw new ConfigError('secret', shown, 'on a page from https:// or from this machine')
  }
}

const CONNECTING = 0

/** Milliseconds that a page's abandoned WebSocket has to open. The next one to that server waits for it. */
const ABANDONED_MS = 2_000

/** Emits a WebSocket once it is open. */
function openWebSocket(
  dial: () => WebSocketLike,
  { connectTimeout, scheduler }: ClientConfig,
): Observable<WebSocketStream> {
  return new Observable<WebSocketStream>((subscriber) => {
    const socket = dial()
    let isKept = false
    socket.binaryType = 'arraybuffer'
    const fail = (reason: string): void => subscriber.error(unreachable(reason))
    socket.addEventListener('error', (event) => fail(failureIn(event).message))
    socket.addEventListener('close', () => fail('the WebSocket was closed'))
    socket.addEventListener('open', () => {
      if (subscriber.closed) return socket.close()
      if (socket.protocol !== SUBPROTOCOL) return fail(`it does not speak ${SUBPROTOCOL}`)
      isKept = true
      subscriber.next(new WebSocketStream(socket, scheduler))
      subscriber.complete()
    })
    subscriber.add(() => {
      if (isKept) return
      // Browsers log a warning for a WebSocket that is closed before it is open.
      if (socket.readyState === CONNECTING && 'document' in globalThis)
        scheduler.schedule(() => socket.close(), ABANDONED_MS)
      else socket.close()
    })
  }).pipe(
    timeout({
      first: connectTimeout,
      scheduler,
      with: () => throwError(() => unreachable(`no connection within ${connectTimeout} ms`)),
    }),
  )
}

/** Introduces the client. With a secret, each end proves that it knows it. */
function clientHandshake(
  connection: Connection,
  config: ClientConfig,
  auth: Signer | undefined,
): Observable<ConnectedServer> {
  return defer(() => {
    const incarnation = auth === undefined ? '1' : randomId()
    const hello = clientHello(config.cluster, config.id, incarnation)
    return sendAndReceive(connection, 'hello', hello).pipe(
      concatMap((answer) => answerChallenge(connection, answer, hello, auth)),
      map(({ answer, expected }) => {
        const { from, to, incarnation } = readWelcome(answer)
        if (incarnation !== expected) throw refusal('it does not know the secret')
        return { connection, id: from, login: { proof: decodeLoginProof(to) } }
      }),
    )
  })
}

/**
 * Signs the server's challenge, if there is one. Returns the next frame, and the proof that the server has to
 * give in it.
 */
function answerChallenge(
  connection: Connection,
  answer: Frame,
  hello: Uint8Array,
  auth: Signer | undefined,
): Observable<{ readonly answer: Frame; readonly expected: string }> {
  if (answer.type !== 'challenge') {
    // With a secret, a server that sends no challenge cannot give the proof that is expected here.
    return of({ answer, expected: auth === undefined ? '1' : 'a proof' })
  }
  const challenge = answer.head.slice()
  if (auth === undefined) throw refusal('it asks for a secret, and this client has none')
  if (challenge.length !== CHALLENGE_BYTES)
    throw new ConnectionFailure('bad-frame', 'malformed challenge')
  const given = Promise.all([
    auth.sign('client', hello, challenge),
    auth.sign('server', hello, challenge),
  ])
  return from(given).pipe(
    concatMap(([own, theirs]) => {
      const answer$ = sendAndReceive(connection, 'proof', own)
      return answer$.pipe(map((next) => ({ answer: next, expected: toHex(theirs) })))
    }),
  )
}
