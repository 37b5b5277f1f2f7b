import type { Server as HttpServer } from 'node:http'
import type { Type } from '@nestjs/common'
import type { ModulesContainer } from '@nestjs/core'
import { EMPTY, type Observable } from 'rxjs'
import { ConfigError } from 'rxraft'
import { ENDS_EARLY, type EndsEarly } from 'rxraft/internal'
import { serveWebSockets, type ServeWebSocketsOptions } from 'rxraft/client/websocket'
import { isSingleton } from './discover.ts'
import type { RaftWebSocketOptions, RaftWebSocketOptionsFactory } from './options.ts'
import type { Server } from './server.ts'

/** Serves the option `webSockets`. Resolves with a cold stream that sends the clients to other servers. */
export async function serveClientsOf(
  { node, webSockets }: Server,
  http: HttpServer | undefined,
  modules: ModulesContainer,
): Promise<Observable<never>> {
  if (webSockets === undefined || http === undefined) return EMPTY
  const given =
    typeof webSockets === 'function'
      ? await factoryOf(webSockets, modules).createWebSocketOptions()
      : webSockets
  check(given)
  let end$: Observable<never> = EMPTY
  const early: EndsEarly = { [ENDS_EARLY]: (it$) => void (end$ = it$) }
  const options = { ...given, ...early, server: http } as ServeWebSocketsOptions<unknown, unknown>
  // It completes with the node.
  serveWebSockets(node, options).subscribe()
  return end$
}

/** The module does not inject the provider, so that the provider can inject the node. */
function factoryOf(type: Type, modules: ModulesContainer): RaftWebSocketOptionsFactory {
  const [wrapper] = [...modules.values()].flatMap(({ providers }) => providers.get(type) ?? [])
  const refuse = (expected: string) => new ConfigError('webSockets', type.name, expected)
  if (wrapper === undefined) throw refuse('a class among the providers of a module')
  if (!isSingleton(wrapper))
    throw refuse('a provider with the default scope, also in all that it injects')
  const factory = wrapper.instance as RaftWebSocketOptionsFactory | undefined
  if (typeof factory?.createWebSocketOptions !== 'function')
    throw refuse('a provider with the method createWebSocketOptions()')
  return factory
}

function check(options: RaftWebSocketOptions | undefined): void {
  for (const name of ['server', 'listen', 'https'])
    if (Reflect.get(Object(options) as object, name) !== undefined)
      throw new ConfigError(
        'an option of webSockets',
        name,
        "left out: the module uses the application's HTTP server",
      )
}
