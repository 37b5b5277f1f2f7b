import type { IncomingMessage } from 'node:http'
import type { RaftError } from '../../../lib/protocol/errors.ts'

/** Who asks. All requests of a connection get the same object. */
export interface Caller {
  /** The option `token` of `connect`, or a bearer token. Nobody has verified it. Only over a WebSocket. */
  readonly token: string | undefined
  /** The HTTP request that opened the WebSocket, with its cookies. */
  readonly request: IncomingMessage | undefined
  /** With `tls` of `serveClients`: the verified `NAME` in the client's certificate. */
  readonly certificate: string | undefined
  /** The IP address of the client. Behind a proxy that `trustProxy` does not name, it is that of the proxy. */
  readonly address: string | undefined
}

/**
 * Only `true` allows a request. With `false` or a reason, the client gets `InvalidRequest`. It gets an error of rxraft
 * as it is, and tries again if that is `retryable`.
 */
export type Permission = boolean | string | RaftError | PromiseLike<boolean | string | RaftError>

/** What a client can ask for. */
export type RequestKind = 'command' | 'query' | 'commits' | 'watch'

/**
 * What clients may do. A kind of request without a function is refused. A function may be async. If it throws, rejects
 * or takes over 5 s, the server refuses that one request, and logs why. What a function writes into its command, query
 * or topic counts: use that to set the logged-in user.
 */
export interface Allow<C = unknown, Q = unknown> {
  /** Decides about `apply` and `propose`. It gets the command as the client sent it, before any schema. */
  readonly command?: (command: C, caller: Caller) => Permission
  /** Decides about `read` and `query`, and about each answer of `liveQuery`. */
  readonly query?: (query: Q, caller: Caller) => Permission
  /** Decides about `commits`, which shows the commands of everybody, and about each batch of them. */
  readonly commits?: (caller: Caller) => Permission
  /** Decides about `watch` and `announce`, before the option `watch` gets the topic, and about each batch of events. */
  readonly watch?: (topic: unknown, caller: Caller) => Permission
}
