import type { Observable } from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import { Arena } from '../../../lib/protocol/support/arena.ts'
import type { Connection, SocketLike } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { runHandshake } from '../../net/handshake.ts'
import { encodeHello } from '../../net/hello.ts'
import { clientClusterName } from '../protocol/codes.ts'
import { READS_CODES } from '../protocol/refusals.ts'
import type { ClientConfig } from './clientConfig.ts'
import type { Login } from './login.ts'

/** The address of a server, and how to connect to it. */
export interface Endpoint {
  /** The address as text. */
  readonly name: string
  /**
   * An address that a server told over a protected connection must not lead to an unprotected one, so its
   * kind is compared.
   */
  readonly kind: 'tcp' | 'ws' | 'wss'
  /** Connects, by default with the present token, and emits the connection after the handshake. Errors with `ConnectionFailure`. */
  readonly connect: (login?: Login) => Observable<ConnectedServer>
  /** The same, but a server that cannot serve makes a proxy try the next one. */
  readonly connectElsewhere?: () => Observable<ConnectedServer>
}

export interface ConnectedServer {
  readonly connection: Connection
  readonly id: string
  /** The login that the client has shown. Over TCP it has none that could change. */
  readonly login?: Login
}

/**
 * Reads an address. Returns `undefined` for one of another kind, and throws `ConfigError` for one that must
 * not be dialled.
 */
export type ParseEndpoint = (address: string) => Endpoint | undefined

/**
 * Runs the client's part of a handshake. A server that is too slow counts as unreachable, not as one that
 * refuses the client.
 */
export const runClientHandshake = (
  socket: SocketLike,
  config: ClientConfig,
  exchange: (connection: Connection) => Observable<ConnectedServer>,
): Observable<ConnectedServer> => runHandshake(socket, config, exchange, new Arena(0), unreachable)

export const unreachable = (message: string): ConnectionFailure =>
  new ConnectionFailure('peer-unreachable', message)

/** The client's hello. With a secret, `incarnation` is the challenge that the server has to sign. */
export const clientHello = (cluster: string, id: string, incarnation = '1'): Uint8Array =>
  encodeHello({ cluster: clientClusterName(cluster), from: id, to: READS_CODES, incarnation })

/**
 * Endpoints of the configured servers, and a function for addresses that these tell. Throws `ConfigError`.
 */
export function resolveEndpoints(find: ParseEndpoint, servers: readonly string[]) {
  const parse = (address: string): Endpoint => {
    const endpoint = find(address)
    if (endpoint !== undefined) return endpoint
    throw new ConfigError(
      'servers',
      address,
      "a path such as '/clients', or ws:// or wss:// in a browser, which has no TCP",
    )
  }
  const endpoints = servers.map(parse)
  const kinds = new Set(endpoints.map(({ kind }) => kind))
  return {
    servers: endpoints,
    /** Throws `ConfigError` for an address of a kind that no configured server has. */
    locate: (address: string): Endpoint => {
      const endpoint = parse(address)
      if (kinds.has(endpoint.kind)) return endpoint
      throw new ConfigError('servers', address, `one of the kind ${[...kinds].join(' or ')}`)
    },
  }
}
