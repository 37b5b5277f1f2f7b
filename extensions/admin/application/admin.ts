import { once } from 'node:events'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { ConfigError, type ThreadOnly } from 'rxraft'
import { threadOf } from 'rxraft/internal'
import type { AnyNode } from '../anyNode.ts'
import { httpServer } from '../http/httpServer.ts'
import { problem, send } from '../http/replies.ts'
import { fastifyPlugin } from './fastify.ts'
import { handle, pathOf, type Serve } from './handle.ts'
import { serveByThread } from './inThread.ts'
import { checkOptions, type AdminOptions } from './options.ts'
import { routerOf } from './routers.ts'
import { tokenGuard } from './tokenGuard.ts'

/** A request handler for Express, NestJS and `node:http`. */
export interface Admin {
  /** Calls `next` for a path that is not its own. Without `next`, responds with 404. */
  (request: IncomingMessage, response: ServerResponse, next?: () => void): void
  /** The same as a plugin: `app.register(admin(node, { token }).fastify, { prefix: '/raft' })`. */
  readonly fastify: (instance: object) => Promise<void>
  /** Serves plain HTTP on a port of its own, until the node stops. Default host: all interfaces. */
  listen(port: number, host?: string): Promise<Server>
}

/**
 * Serves the dashboard, the health checks, the metrics and the API of the command line for a node.
 *
 * ```ts
 * app.use('/raft', admin(node, { token }))
 * ```
 *
 * Call it on every server, before or after `connect()`. They reach each other through the node's
 * transport, so any one answers for the whole cluster. Throws `ConfigError` for an invalid option.
 */
export function admin(
  node: AnyNode | Omit<AnyNode, ThreadOnly>,
  options: AdminOptions = {},
): Admin {
  if ((node as Partial<AnyNode> | undefined)?.tools === undefined)
    throw new ConfigError('node', typeof node, 'the result of raft(), or of await replica()')
  checkOptions(options)
  const thread = threadOf(node)
  const serve = thread ? serveByThread(thread, options) : serveHere(node as AnyNode, options)
  const prefix = new URL(`http://host${options.prefix ?? ''}`).pathname.replace(/\/+$/, '')

  const handler = (
    request: IncomingMessage & { readonly originalUrl?: string },
    response: ServerResponse,
    next?: () => void,
  ): void => {
    const { url = '/', originalUrl = url } = request
    const rest = below(prefix, url) ?? below(prefix, originalUrl)
    const isHomePage = next !== undefined && pathOf(originalUrl) === '/'
    const otherwise = (): void => (next ? next() : notFound(response, originalUrl))
    if (rest === undefined || isHomePage) otherwise()
    else serve(request, response, rest, otherwise)
  }
  const fastify = fastifyPlugin((request, response, url) =>
    serve(request, response, below(prefix, url) ?? url, () => notFound(response, url)),
  )
  const listen = async (port: number, host?: string): Promise<Server> => {
    const server = httpServer(undefined, () => false).on('request', handler)
    await once(server.listen(port, host), 'listening')
    node.tools.ending$.subscribe(() => server.close().closeAllConnections())
    return server
  }
  return Object.assign(handler, { fastify, listen })
}

function serveHere(node: AnyNode, options: AdminOptions): Serve {
  const router = routerOf(node, tokenGuard(options), options.directory)
  return (request, response, url, otherwise) =>
    void (handle(router, request, response, url) || otherwise())
}

const below = (prefix: string, url: string): string | undefined =>
  `${pathOf(url)}/`.startsWith(`${prefix}/`) ? url.slice(prefix.length) : undefined

const notFound = (response: ServerResponse, url: string): void =>
  send(response, problem(404, 'unknown-path', `unknown path ${pathOf(url)}`))
