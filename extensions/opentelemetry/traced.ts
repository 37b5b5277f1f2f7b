import { context, trace } from '@opentelemetry/api'
import { defer, tap } from 'rxjs'
import { ConfigError, type ApplyOptions, type QueryOptions, type RaftNode } from 'rxraft'
import { threadOf } from 'rxraft/internal'
import { CallSpans, type Call } from './callSpans.ts'
import { CommandPhases, ReadPhases } from './phases.ts'
import { tracerFor, type TracingOptions } from './spans.ts'

/** A node of `raft()` or of `replica()`, with any machine. */
export type TraceableNode = Pick<RaftNode<never, unknown>, 'id' | 'scheduler' | 'tools'>

interface Calls extends Pick<RaftNode<unknown, unknown, unknown, unknown>, 'apply' | 'query'> {
  read(query: unknown, options?: QueryOptions): Promise<unknown>
}

/**
 * Returns the node with spans for `apply`, `read` and `query`. Their children show the time for the queue, the disk, the
 * quorum and the machine. Throws `ConfigError` unless it gets a node.
 *
 * ```ts
 * const node = traced(raft({ id: 'a', machine, storage }))
 * ```
 */
export function traced<N extends TraceableNode>(node: N, options: TracingOptions = {}): N {
  if (node?.tools?.steps$ === undefined)
    throw new ConfigError('the node of traced', node, 'that of raft(), or of await replica()')
  const tracer = tracerFor('traced', options)
  const spans = new CallSpans(
    tracer,
    node.id,
    node.scheduler,
    threadOf(node) ? undefined : node.tools.steps$,
  )
  return { ...node, ...tracedCalls(node as N & Calls, spans) }
}

function tracedCalls(node: Calls, spans: CallSpans): Calls {
  const startRead = (options: QueryOptions | undefined) =>
    spans.start('read', (start) => new ReadPhases(start, options?.consistency))
  return {
    apply(command, options) {
      const call = spans.start('apply', (start) => new CommandPhases(start))
      if (call === undefined) return node.apply(command, options)
      const onQueued: ApplyOptions['onQueued'] = (index, term) => {
        call.phases.onQueued(index, term)
        options?.onQueued?.(index, term)
      }
      return endWith(call, () => node.apply(command, { ...options, onQueued }))
    },
    read(query, options) {
      const call = startRead(options)
      if (call === undefined) return node.read(query, options)
      return endWith(call, () => node.read(query, options))
    },
    query(query, options) {
      const answer$ = node.query(query, options)
      return defer(() => {
        // Coordination and the dashboard ask in the background, and each such query would begin a trace.
        const call = trace.getSpan(context.active()) && startRead(options)
        if (call === undefined) return answer$
        const error = (error: unknown): void => call.end({ error })
        return answer$.pipe(tap({ error, finalize: () => call.end() }))
      })
    },
  }
}

function endWith<T>(call: Call<unknown>, run: () => Promise<T>): Promise<T> {
  const fail = (error: unknown): never => {
    call.end({ error })
    throw error
  }
  try {
    return run().then((result) => (call.end(), result), fail)
  } catch (error) {
    return fail(error)
  }
}
