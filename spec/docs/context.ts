/**
 * Declares what short examples of the guides use: a running node, a client, and the names of RxJS. It is a
 * text, so that the rest of the project does not see these names.
 */
export const CONTEXT = `
import type * as rxjs from 'rxjs'
import type { Machine, NodeOf } from 'rxraft'
import type { Client, connect as connectTo } from 'rxraft/client'
import type { Coordinator } from 'rxraft/coordination'

declare global {
  const node: NodeOf<Machine<unknown, unknown, unknown, unknown, unknown>>
  /** Another server. */
  const other: typeof node
  const running: ReturnType<typeof node.connect>
  const client: Client<unknown, unknown, unknown, unknown>
  const shop: Coordinator
  const command: unknown
  const question: unknown
  const connect: typeof connectTo
  const [ca, cert, key]: [string, string, string]

  type Taken = Map<string, string>
  const seats: {
    readonly initial: Taken
    apply(taken: Taken, command: { seat: string; name: string }): readonly [Taken, string]
  }
  /** Starts a node. */
  const start: () => typeof node

  interface ImportMeta {
    /** What Vite offers. */
    readonly hot?: { dispose(callback: () => void): void }
  }

  const { catchError, concat, EMPTY, filter, firstValueFrom, lastValueFrom, retry, throwIfEmpty, timeout }: typeof rxjs
}
`
