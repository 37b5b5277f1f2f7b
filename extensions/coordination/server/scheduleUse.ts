import { auditTime, map, startWith, switchMap, zip, type Observable } from 'rxjs'
import type { CommandType } from '../protocol.ts'
import { readLocal, type CoordinationNode } from './node.ts'

/** The commands that can create the first schedule, or delete the last. */
export const SCHEDULING: ReadonlySet<CommandType> = new Set([
  'schedule',
  'fire',
  'unschedule',
  'setSchedule',
  'setBoundedSchedule',
  'deleteSchedule',
  'deleteQueue',
] as const)

/** Milliseconds in which all such commands share one look. */
const PAUSE = 250

/** Emits whether the cluster has a stored schedule or a cron job: at once, and after changes. Cold. */
export const usesSchedules = (
  node: CoordinationNode,
  changed$: Observable<unknown>,
): Observable<boolean> =>
  changed$.pipe(
    auditTime(PAUSE, node.scheduler),
    startWith(undefined),
    switchMap(() => zip(readLocal(node, 'hasSchedules'), readLocal(node, 'hasCronJobs'))),
    map((found) => found.includes(true)),
  )
