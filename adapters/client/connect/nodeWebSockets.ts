import type { KnownNames } from '../../net/knownNames.ts'
import { createNodeHmacAuth } from '../protocol/nodeHmacAuth.ts'
import type { ClientConfig } from './clientConfig.ts'
import type { ParseEndpoint } from './endpoint.ts'
import { webSocketConnector, type WebSocketConstructor } from './webSocketConnector.ts'

/** `webSocketConnector` without Node's thread pool. Only the class of the package `ws` takes a `lookup`. */
export function nodeWebSocketConnector(
  config: ClientConfig,
  Socket: WebSocketConstructor | undefined,
  names: KnownNames,
): ParseEndpoint {
  // Other classes give their third argument another meaning.
  const isWs = 'terminate' in Object(Socket?.prototype)
  const more = isWs ? [{ lookup: names.lookup }] : []
  const parse = webSocketConnector(config, createNodeHmacAuth, Socket, more)
  return (text) => {
    const endpoint = parse(text)
    if (endpoint !== undefined && isWs)
      names.expect(new URL(endpoint.name).hostname.replace(/^\[|\]$/g, ''))
    return endpoint
  }
}
