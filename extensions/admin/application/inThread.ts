// The dashboard reads the steps of its node, so it runs in the node's thread. Requests still pass the application's
// event loop, so one that hangs fails its health check.
import {
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http'
import { pipeline } from 'node:stream'
import { filter, firstValueFrom, map, noop, Observable, share, type Subscription } from 'rxjs'
import { Stopped, Unanswered } from 'rxraft'
import type { NodeThread } from 'rxraft/internal'
import type { AnyNode } from '../anyNode.ts'
import { Body } from '../http/body.ts'
import { isRead, returnedHeaders } from '../http/forwarding.ts'
import { BODY_BYTES } from '../http/memberRoutes.ts'
import { replyTo, send, unavailable } from '../http/replies.ts'
import type { Routes } from '../http/routes.ts'
import { createTunnels, type OpenTunnel } from '../tunnel/tunnels.ts'
import { handle, screen, type Serve } from './handle.ts'
import type { AdminOptions } from './options.ts'
import { routerOf } from './routers.ts'
import { HEALTH_CHECKS, tokenGuard } from './tokenGuard.ts'

/** The thread sends the paths of its routes, and then the datagrams of the tunnels. */
type Sent = readonly string[] | Uint8Array

const tunnelsOn = (send: (bytes: Uint8Array) => void, bytes$: Observable<Uint8Array>) =>
  createTunnels(
    {
      send: (_, bytes) => send(bytes),
      received$: bytes$.pipe(map((bytes) => ({ from: '', bytes }))),
    },
    () => true,
  )

/** The part of `admin(handle)` in the node's thread. For rxraft's own entry points: it may change in any release. */
export const adminForHandle = (
  node: AnyNode,
  options: AdminOptions,
  key: number,
  received$: Observable<readonly [key: number, bytes: Uint8Array]>,
): Observable<Sent> =>
  new Observable((subscriber): Subscription => {
    const router = routerOf(node, tokenGuard(options), options.directory)
    const server = createServer((request, response) => {
      if (!handle(router, request, response, request.url!)) response.destroy()
    })
    const own$ = received$.pipe(
      filter(([to]) => to === key),
      map(([, bytes]) => bytes),
    )
    subscriber.next(Object.keys(router.routes))
    subscriber.add(node.tools.ending$.subscribe(() => subscriber.complete()))
    return tunnelsOn((bytes) => subscriber.next(bytes), own$).accepted$.subscribe((tunnel) =>
      server.emit('connection', tunnel),
    )
  })

let lastKey = 0

/** The part in the application. */
export function serveByThread(thread: NodeThread, options: AdminOptions): Serve {
  tokenGuard(options)
  const key = ++lastKey
  const { token, readToken, directory } = options
  const sent$ = thread.stream<Sent>('admin', key, { token, readToken, directory }).pipe(share())
  const routes = firstValueFrom(
    sent$.pipe(filter((it): it is readonly string[] => Array.isArray(it))),
  )
    .catch(() => HEALTH_CHECKS)
    .then((paths): Routes => Object.fromEntries(paths.map((it) => [it, new Map()])))
  const bytes$ = sent$.pipe(filter((it) => it instanceof Uint8Array))
  const { open, accepted$ } = tunnelsOn((bytes) => thread.tell('toAdmin', key, bytes), bytes$)
  const error = (cause: unknown): void => {
    // The application hears of a dead thread from its node.
    if (!(cause instanceof Stopped)) throw cause
  }
  const running = accepted$.subscribe({ error })
  return (request, response, url, otherwise) =>
    void routes.then((known) => {
      const found = screen(known, request, response, url)
      if (found === false) otherwise()
      else if (running.closed && !response.headersSent) send(response, STOPPED)
      else if (found !== true)
        relay(open, request, response, url).catch((error) => send(response, replyTo(error, false)))
    })
}

const STOPPED = unavailable('stopped', 'the node is stopped, or its thread does not answer')

async function relay(
  open: OpenTunnel,
  request: IncomingMessage,
  response: ServerResponse,
  path: string,
): Promise<void> {
  const body = isRead(request) ? undefined : await new Body(response).read(BODY_BYTES, 'body')
  const headers = returnedHeaders({
    ...request.headers,
    'content-length': String(body?.length ?? 0),
  })
  delete headers['expect']
  const tunnel = open('')
  let mayTakeEffect = false
  tunnel.once('connect', () => (mayTakeEffect = !isRead(request)))
  const outgoing = httpRequest({
    method: request.method,
    path,
    headers,
    createConnection: () => tunnel,
  })
  response.once('close', () => outgoing.destroy())
  outgoing.on('error', () =>
    response.headersSent
      ? response.destroy()
      : send(response, mayTakeEffect ? replyTo(new Unanswered(), false) : STOPPED),
  )
  outgoing.on('response', (answer) => {
    response.writeHead(answer.statusCode!, returnedHeaders(answer.headers)).flushHeaders()
    pipeline(answer, response, noop)
  })
  outgoing.end(body)
}
