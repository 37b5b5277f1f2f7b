import {
  defer,
  finalize,
  Observable,
  repeat,
  ReplaySubject,
  retry,
  takeUntil,
  tap,
  timer,
} from 'rxjs'
import { ConfigError, messageOf, type RaftNode } from 'rxraft'
import { recordArchive } from 'rxraft/internal'
import { whileLeader } from 'rxraft/operators'
import { checkNames } from './checkNames.ts'
import { runRound, type StoredBackup } from './round.ts'
import { patient } from './targets/patient.ts'
import { checkTarget, nameOf, type ArchiveTarget } from './targets/target.ts'

/** A node of `raft()` or `replica()`, or the handle of `startThread()`, with any machine. */
export type ArchivableNode = Pick<
  RaftNode<never, unknown>,
  'role$' | 'status$' | 'readIndex' | 'backup' | 'onStop' | 'scheduler' | 'tools'
>

/** Options of `archive`. */
export interface ArchiveOptions {
  /** Milliseconds from one backup to the next. Range: 1,000 or more. Default: an hour. */
  readonly backupEvery?: number | undefined
  /** Milliseconds that you can go back. Range: `backupEvery` to `Infinity`. Default: 7 days, or `backupEvery` if that is longer. */
  readonly keepFor?: number | undefined
}

type Settings = Readonly<Record<keyof ArchiveOptions, number>>

const HOUR = 3_600_000

/** The pause after a failure doubles from a second up to this. */
const LONGEST_PAUSE = 60_000
/** So a failure that lasts is reported about once an hour. */
const FAILURES_PER_REPORT = 60

/**
 * Keeps backups of the cluster in a target, and emits each one that this server has stored. Subscribe on every server:
 * the leader does the work.
 *
 * ```ts
 * archive(node, s3('s3://backups/shop')).subscribe()
 * ```
 *
 * A target that fails is reported as `archive-failed`, and tried again. It delays no write and no shutdown. Completes
 * when the node begins to stop, and errors only with the node. Throws `ConfigError` for a wrong argument.
 */
export function archive(
  node: ArchivableNode,
  target: ArchiveTarget,
  options: ArchiveOptions = {},
): Observable<StoredBackup> {
  if (typeof node?.backup !== 'function' || typeof node.onStop !== 'function') {
    const expected = 'a node of raft(), of await replica() or of await startThread()'
    throw new ConfigError('the type of the node of archive', typeof node, expected)
  }
  checkTarget('archive', target)
  const settings = settingsOf(options)
  return defer(() => {
    // A shutdown would wait for a running backup, which the next leader can take instead.
    const stopping$ = new ReplaySubject<void>(1)
    const task = node.onStop(() => stopping$.next())
    return whileLeader(node, () => rounds(node, target, settings)).pipe(
      takeUntil(stopping$),
      finalize(() => task.unsubscribe()),
    )
  })
}

function settingsOf(options: ArchiveOptions): Settings {
  checkNames('archive', options)
  const { backupEvery = HOUR, keepFor = Math.max(7 * 24 * HOUR, backupEvery) } = options
  if (!Number.isFinite(backupEvery) || backupEvery < 1_000)
    throw new ConfigError('backupEvery', backupEvery, 'a time in ms, at least 1000')
  // A number of days would otherwise delete nearly all backups.
  if (typeof keepFor !== 'number' || !(keepFor >= backupEvery))
    throw new ConfigError('keepFor', keepFor, `at least \`backupEvery\` (${backupEvery} ms)`)
  return { backupEvery, keepFor }
}

/** The work of one term. */
function rounds(
  node: ArchivableNode,
  target: ArchiveTarget,
  settings: Settings,
): Observable<StoredBackup> {
  const { scheduler, tools } = node
  const { backupEvery } = settings
  const name = nameOf(target)
  const record = recordArchive(node, { target: name, backupEvery, completeAt: Date.now() })
  let [failures, dueAt] = [0, 0]
  const round$ = new Observable<StoredBackup>((subscriber) => {
    const ended = new AbortController()
    const { signal } = ended
    runRound({
      ...settings,
      node,
      signal,
      target: patient(target, signal, scheduler),
      onKnown: record.update,
      onStored: (backup) => subscriber.next(backup),
    }).then(
      (time) => ((dueAt = time), subscriber.complete()),
      (error: unknown) => subscriber.closed || subscriber.error(error),
    )
    return () => ended.abort()
  })
  const error = (cause: unknown): void => {
    record.update({ isFailing: true })
    if (failures++ % FAILURES_PER_REPORT > 0) return
    const message = `backups to ${name} fail, and are tried again: ${messageOf(cause)}`
    tools.report('archive-failed', message)
  }
  const complete = (): void => {
    record.update({ isFailing: false })
    if (failures > 0) tools.report('archive-resumed', `backups to ${name} work again`)
    failures = 0
  }
  const pause = (): number => Math.min(1_000 * 2 ** (failures - 1), LONGEST_PAUSE, backupEvery)
  // The calendar can jump back, so no wait is longer than one interval.
  const untilDue = (): number => Math.min(Math.max(0, dueAt - Date.now()), backupEvery)
  return round$.pipe(
    tap({ error, complete }),
    retry({ delay: () => timer(pause(), scheduler) }),
    repeat({ delay: () => timer(untilDue(), scheduler) }),
    finalize(record.remove),
  )
}
