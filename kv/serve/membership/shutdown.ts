import { catchError, concat, EMPTY, filter, map, of, timeout, type Observable } from 'rxjs'
import { messageOf } from 'rxraft'
import type { AnyNode } from '../../../extensions/admin/anyNode.ts'
import { logLine, type LogLine } from '../../../extensions/admin/monitoring/logLine.ts'

/** Milliseconds that the last snapshot may take. */
const SNAPSHOT_TIMEOUT = 5_000

/**
 * Transfers leadership, so that clients need not wait for an election. Then takes a snapshot, so
 * that the next start reads a short log. Emits a log line for each. Failures do not delay the
 * shutdown.
 */
export function gracefulShutdown(
  node: Pick<AnyNode, 'transfer' | 'snapshot'>,
  snapshotTimeout = SNAPSHOT_TIMEOUT,
): Observable<LogLine> {
  const transfer$ = node.transfer().pipe(
    map((leader) => logLine('leadership-transferred', `transferred leadership to ${leader}`)),
    catchError(() => EMPTY),
  )
  const snapshot$ = node.snapshot().pipe(
    timeout(snapshotTimeout),
    filter((index) => index > 0),
    map((index) => logLine('snapshot-taken', `took a snapshot up to index ${index}`)),
    catchError((error: unknown) =>
      of(logLine('snapshot-failed', `took no final snapshot: ${messageOf(error)}`)),
    ),
  )
  return concat(transfer$, snapshot$)
}
