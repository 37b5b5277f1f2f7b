import type { Observable } from 'rxjs'
import type { ServerSentEvent } from '../httpClient/sse.ts'
import type { ClusterView, ServerView } from '../overview/view.ts'

/**
 * Connection of the page to the cluster. It goes on at another server when the one that it uses stops
 * answering, and sends the visitor's token.
 */
export interface Connection {
  /** Sends a request, such as `request('/kv/greeting')`. Never repeats it. */
  readonly request: (path: string, init?: RequestInit) => Promise<Response>
  /**
   * Emits server-sent events, such as those of `/watch?prefix=`. Connects again after a failure, with
   * the id of the last event. Errors only with `Refused`: other servers would answer the same.
   */
  readonly events: (path: string) => Observable<ServerSentEvent>
}

/** What the person at the page may do. Each role includes the ones before it. */
export interface Visitor {
  readonly role: 'read' | 'write' | 'admin'
  /** Only keys with this prefix. */
  readonly prefix?: string
}

/** What every part of the page gets, such as `KeysPage` of `keys/` and `AddServer` of `acts/`. */
export interface PageProps {
  readonly view: ClusterView
  readonly connection: Connection
  readonly visitor: Visitor
}

/** `ServerActs` of `acts/`: the buttons in the opened row of a server, and the questions behind them. */
export interface ServerActsProps extends PageProps {
  readonly server: ServerView
}
