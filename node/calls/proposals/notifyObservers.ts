import { CommandFailed } from '../../../lib/protocol/errors.ts'
import { SessionExpired } from '../../../lib/protocol/requests/sessions.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import type { AppliedRequests, EntryResult } from '../../machines/common/deduplication.ts'
import type { CommandResult } from '../../machines/common/sessions.ts'
import type { SubmitObserver } from '../../../lib/types/node.ts'
import { callSafely, reportUnhandledError } from '../../../lib/support/report.ts'

/** Whether the commands took effect without this server: its database had them already, or it is a witness. */
export const lacksResults = ({ isCovered, batch }: AppliedBatch): boolean =>
  isCovered === true || batch.kind === 'withheld'

/** The result of each entry of a batch. Only requests can have one from an earlier entry. */
export const entryResultsOf = (
  applied: AppliedBatch,
): AppliedRequests<never, never>['entryResults'] =>
  'entryResults' in applied
    ? (applied as AppliedRequests<never, never>).entryResults
    : (applied.results as readonly CommandResult[])

/** Notifies the observer of the entry at `entryIndex`. Without a result, its session has expired or has dropped it. */
export function notifyResult<R>(
  observer: SubmitObserver<R>,
  result: EntryResult,
  entryIndex: Index,
): void {
  if (typeof result !== 'object') {
    const outcome = result === 'belowFloor' ? 'none' : 'unknown'
    return notifyFailure(observer, new SessionExpired(entryIndex, outcome, result === 'succeeded'))
  }
  const { index, term } = result
  try {
    if (result.ok) observer.applied(result.result as R, index, term)
    else observer.failed(new CommandFailed(index, result.error))
  } catch (error) {
    reportUnhandledError(error)
  }
}

export function notifyCommit<R>(observer: SubmitObserver<R>, index: Index, term: Term): void {
  if (observer.committed !== undefined) callSafely(() => observer.committed?.(index, term))
}

export const notifyFailure = <R>(observer: SubmitObserver<R>, error: Error): void =>
  callSafely(() => observer.failed(error))

export function notifyFailures<R>(observers: readonly SubmitObserver<R>[], error: Error): void {
  for (const observer of observers) notifyFailure(observer, error)
}
