import type { Observable } from 'rxjs'

/** Calls what `extensions/thread/host/serve.ts` offers, by its path. For rxraft's own entry points: it may change in any release. */
export interface NodeThread {
  /** Blocks for the result. Throws `Stopped` once the node has ended. */
  readonly ask: <T>(path: string, ...values: unknown[]) => T
  readonly tell: (path: string, ...values: unknown[]) => void
  /** Cold. It ends with the node. */
  readonly stream: <T>(path: string, ...values: unknown[]) => Observable<T>
  /** Shared, and replayed if the thread's stream is. */
  readonly hot: <T>(path: string) => Observable<T>
}

/** The tools have this key, because each wrapper of a node keeps them. */
export const THREAD = /* @__PURE__ */ Symbol.for('rxraft.thread')

/** Returns the thread behind a handle of `rxraft/thread`. For rxraft's own entry points: it may change in any release. */
export const threadOf = ({
  tools,
}: {
  readonly tools?: object | undefined
}): NodeThread | undefined => (tools as { readonly [THREAD]?: NodeThread } | undefined)?.[THREAD]
