import { catchError, map, of, type Observable } from 'rxjs'
import type { State } from '../../lib/protocol/state.ts'
import type { Index } from '../../lib/protocol/types.ts'
import type { NodeTools } from '../../lib/types/toolTypes.ts'

/** Work that the cluster has stored, and that waits until the application runs it on some server. */
export interface Duty {
  /** Servers send this name to each other, so it must not change. */
  readonly name: string
  /** The notice for a duty that no server runs. */
  readonly code: string
  readonly message: string
}

export const SCHEDULES: Duty = {
  name: 'schedules',
  code: 'schedule-overdue',
  message:
    'a stored schedule is waiting, and no server fires schedules. ' +
    'Call coordinate(node) or serveCoordination(node) at the start of each server',
}

export const dutyOfConsumer = (name: string): Duty => ({
  name: `consumer ${name}`,
  code: 'consumer-unused',
  message:
    `the consumer "${name}" delays a snapshot, and no server runs it. ` +
    `If it is out of use, call node.promises.forgetConsumer('${name}')`,
})

/** A consumer that delays no snapshot does no harm, however late it starts. */
export function delayingConsumers(
  { snapshots: { writing }, log, appliedIndex }: State,
  positions: ReadonlyMap<string, Index>,
): Duty[] {
  if (writing === undefined || writing.isWhole) return []
  const covered = writing.meta?.index ?? appliedIndex
  return [...positions]
    .filter(([, position]) => position >= log.base.index && position < covered)
    .map(([name]) => dutyOfConsumer(name))
}

interface Due {
  readonly due: readonly { readonly timing: { readonly startAt?: number } }[]
}

/** Asks the machine, because no other code of coordination runs on a server that never calls `coordinate`. */
export const dueSchedules = (
  askMachine: NodeTools['askMachine'],
  now: number,
): Observable<Duty[]> =>
  askMachine(['coordination', { type: 'dueSchedules', now: Math.floor(now), from: [] }]).pipe(
    // A schedule that no server has planned yet is among the due ones.
    map((found) => (found as Due).due.some(({ timing }) => (timing.startAt ?? 0) <= now)),
    map((isWaiting) => (isWaiting ? [SCHEDULES] : [])),
    catchError(() => of([])),
  )
