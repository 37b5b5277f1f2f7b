import type { Observable } from 'rxjs'
import type { FileOptions } from 'rxraft/storage/file'
import type { AnyNode } from '../../extensions/admin/anyNode.ts'
import type { LogLine } from '../../extensions/admin/monitoring/logLine.ts'
import { MAX_IDEMPOTENCY_KEY_BYTES } from '../http/idempotency.ts'
import type { Limits } from '../limits/limits.ts'
import type { ServeOptions } from '../serveOptions.ts'
import { commandCodec } from '../store/codec.ts'
import { growth } from '../store/growth.ts'
import { MAX_KEY_BYTES } from '../store/keys.ts'
import { store } from '../store/machine.ts'
import type { StoreNode } from '../store/types.ts'
import { tuningFrom } from '../tuning.ts'

export type ServedNode = StoreNode & Pick<AnyNode, 'waiting$' | 'isReady$'>

/** What a node and the services around it share. */
export interface NodeParts {
  readonly limits: Limits
}

/**
 * Runs a node and its membership while it is subscribed to, and emits log lines. Completes when the
 * node has stopped after `stop$`.
 */
export type Launch = (
  parts: NodeParts,
  beforeStart: (node: ServedNode) => void,
) => Observable<LogLine>

/**
 * Maximum bytes of a command besides its value: key, idempotency key, and the encoding of the
 * tuple.
 */
const COMMAND_BYTES = MAX_KEY_BYTES + MAX_IDEMPOTENCY_KEY_BYTES + 128

/** The options that `raft()` and `replica()` share. */
export function engineOptions(options: ServeOptions, parts?: NodeParts) {
  const { adaptiveTimeouts, maxValueBytes } = options
  const maxCommandBytes = maxValueBytes + COMMAND_BYTES
  return {
    ...(parts && { ...parts.limits.sizes.node, full$: parts.limits.full$ }),
    machine: parts ? { ...store, growth, ownLimit: parts.limits.ownLimit } : store,
    // `logLines` prints what an operator needs.
    log: false as const,
    // The checks for reducers in development would only cost time.
    strict: false,
    codec: commandCodec(),
    holdLevel: options.holdLevel === true,
    maxCommandBytes,
    maxAppendBytes: Math.max(maxCommandBytes, 1024 * 1024),
    ...(adaptiveTimeouts !== undefined && { adaptiveTimeouts }),
    ...tuningFrom((name) => options[name]),
  }
}

export const fileOptions = (
  { segmentSize, keepSegments }: ServeOptions,
  parts?: NodeParts,
): FileOptions => ({
  ...parts?.limits.sizes.file,
  ...(segmentSize !== undefined && { segmentSize }),
  ...(keepSegments !== undefined && { keepSegments }),
})
