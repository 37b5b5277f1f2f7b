// The work of a leader: one loop for backups, and one for the log.
import {
  catchError,
  EMPTY,
  finalize,
  merge,
  startWith,
  switchMap,
  takeUntil,
  throwError,
  timeout,
  timer,
  type Observable,
} from 'rxjs'
import { messageOf, type RaftNode } from 'rxraft'
import { recordArchive } from 'rxraft/internal'
import { logTapOf } from '../../../node/backup/logTap.ts'
import { nameOf, type ArchiveTarget } from '../targets/target.ts'
import { attempt, loopsOf, type Work } from './attempts.ts'
import { bridgeDue, runRound, type Memory, type Round } from './round.ts'
import { Shipper } from './shipper.ts'

/** A request to S3 costs money, and once a second that is about $13 a month. */
const LOG_EVERY = 10_000
/** A shutdown waits this long for the last entries. */
const FLUSH_MS = 2_000

export interface Leading extends Pick<Round, 'backupEvery' | 'keepFor' | 'onStored'> {
  readonly node: Round['node'] & Pick<RaftNode<never, unknown>, 'scheduler'>
  readonly target: ArchiveTarget
  readonly memory: Memory
  /** Emits when the log has grown so much that it must not wait for its interval. */
  readonly bulk$: Observable<unknown>
  readonly stopping$: Observable<unknown>
}

/** `work$` never completes. `flush$` ships what is left after it. Both pass what they store to `onStored`. */
export function termOf(context: Leading): Record<'work$' | 'flush$', Observable<never>> {
  const { node, target, backupEvery, memory, onStored } = context
  const { scheduler, tools } = node
  const name = nameOf(target)
  const record = recordArchive(node, { target: name, backupEvery, completeAt: Date.now() })
  const shipper = new Shipper({
    tap: logTapOf(node),
    tools,
    onStored,
    onSafe: onlyLater(record.update),
  })
  const loop = loopsOf(context, record.update)

  let dueAt = 0
  const round: Work = async (reached, signal) =>
    (dueAt = await runRound({ ...context, target: reached, signal, shipper }))
  const roundDue$ = shipper.changed$.pipe(
    startWith(undefined),
    switchMap(() => {
      const at = Math.min(dueAt, shipper.needsBackup ? bridgeDue(memory, backupEvery) : Infinity)
      // The calendar can jump back, so no wait is longer than one interval.
      return timer(Math.min(Math.max(0, at - Date.now()), backupEvery), scheduler)
    }),
  )
  const ship: Work = (reached) => shipper.ship(reached)
  const shipDue$ = merge(
    timer(target.logEvery ?? LOG_EVERY, scheduler),
    context.bulk$,
    shipper.changed$,
  )
  const late = () => throwError(() => new Error(`it has not answered within ${FLUSH_MS / 1000} s`))

  return {
    // A shutdown would wait for a running backup, which the next leader can take instead.
    work$: merge(
      loop(round, roundDue$).pipe(takeUntil(context.stopping$)),
      loop(ship, shipDue$),
    ).pipe(finalize(record.remove)),
    flush$: attempt(context, ship).pipe(
      timeout({ first: FLUSH_MS, with: late, scheduler }),
      catchError((cause: unknown) => {
        const message = `${name} lacks the last entries of this server, which stops: ${messageOf(cause)}`
        return (tools.report('archive-failed', message), EMPTY)
      }),
    ),
  }
}

/** During a gap, the entries before it stay safe. */
function onlyLater<T extends { readonly index: number; readonly completeAt: number }>(
  update: (safe: T) => void,
): (safe: T) => void {
  let last: T | undefined
  return (safe) => {
    const isLater = !last || (safe.index - last.index || safe.completeAt - last.completeAt) > 0
    if (isLater) update((last = safe))
  }
}
