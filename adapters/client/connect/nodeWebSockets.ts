import type { KnownNames } from '../../net/knownNames.ts'
import { loadWs } from '../protocol/loadWs.ts'
import { createNodeHmacAuth } from '../protocol/nodeHmacAuth.ts'
import type { ClientConfig } from './clientConfig.ts'
import type { ParseEndpoint } from './endpoint.ts'
import { findSockets } from './findSockets.ts'
import {
  dialWith,
  runtimeWebSocket,
  webSocketConnector,
  type WebSocketConstructor,
} from './webSocketConnector.ts'

/** `webSocketConnector` without Node's thread pool. Only the class of the package `ws` takes a `lookup`. */
export function nodeWebSocketConnector(
  config: ClientConfig,
  given: WebSocketConstructor | undefined,
  names: KnownNames,
): ParseEndpoint {
  return webSocketConnector(config, createNodeHmacAuth, (url) => {
    const Socket = given ?? runtimeWebSocket() ?? loadWs<WebSocketConstructor>('WebSocket')
    // Other classes give their third argument another meaning.
    if (!('terminate' in Object(Socket.prototype))) {
      const dial = dialWith(Socket)(url)
      return (protocols) => findSockets(dial(protocols))
    }
    names.expect(url.hostname.replace(/^\[|\]$/g, ''))
    const more: readonly object[] = [{ lookup: names.lookup }]
    return (protocols) => new Socket(url.href, protocols, ...(more as []))
  })
}
