import { defer, filter, map, of, take, type Observable, type OperatorFunction } from 'rxjs'
import { lastIndexOf, type Batch } from '../../lib/batch.ts'
import { read } from '../../lib/log.ts'
import type { State } from '../../lib/state.ts'
import type { Index } from '../../lib/types.ts'
import { versionIn } from '../../lib/versions/upgrades.ts'
import type { RoleStatus } from '../types/node.ts'
import type { Core } from './core.ts'

/** A name and no `WeakMap`, because the node and `whileLeader` may come from two copies of the package. */
const APPLIED = 'backlogApplied$'

type Marked = RoleStatus & { readonly [APPLIED]?: Observable<unknown> }

/** Lets `whileLeader` wait for a new leader's backlog. The mark is not enumerable, so roles compare and print as plain ones. */
export const markBacklog = (
  core: Pick<Core<never, never>, 'state' | 'steps$'>,
): OperatorFunction<RoleStatus, RoleStatus> =>
  map((status) => {
    const last = endOfBacklog(core.state)
    const isApplied = ({ state }: { readonly state: State }): boolean => state.appliedIndex >= last
    if (isApplied(core)) return status
    // Steps come after states, so live views and `commits$` have the backlog before the work begins.
    const applied$ = defer(() =>
      isApplied(core) ? of(undefined) : core.steps$.pipe(filter(isApplied), take(1)),
    )
    return Object.defineProperty(status, APPLIED, { value: applied$ })
  })

/** Emits once the leader has applied its backlog: at once for a role without the mark. */
export const backlogApplied = (status: Marked): Observable<unknown> =>
  status[APPLIED] ?? of(undefined)

/** The last entry of earlier leaders that can change the state. A new leader cannot tell which of them were acknowledged. */
function endOfBacklog({ role, log, appliedIndex }: State): Index {
  if (role.type !== 'leader') return 0
  const waiting = read(log, Math.max(appliedIndex, log.base.index) + 1, role.noopIndex - 1)
  const last = waiting.findLast(canChangeState)
  return last === undefined ? log.base.index : lastIndexOf(last)
}

/** Entry 1 has the version with which the cluster begins. */
const canChangeState = (batch: Batch): boolean =>
  batch.kind === 'noop'
    ? batch.index > 1 && versionIn(batch) !== undefined
    : batch.kind !== 'members' && batch.kind !== 'skip'
