import { BehaviorSubject, defer, first, map, of, switchMap, tap } from 'rxjs'
import type { Observable, SchedulerLike } from 'rxjs'
import type { Event } from '../../lib/protocol/events.ts'
import { bytesAfter } from '../../lib/protocol/log.ts'
import { serversOf } from '../../lib/protocol/members.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { MemoryUsage } from '../../lib/types/toolTypes.ts'
import type { MachineDriver } from '../machines/driver.ts'
import type { Reporting } from '../notices/notices.ts'
import { DataOfMachine } from './dataOfMachine.ts'
import { gaugeOfProcess, SHARES_HOST, withContainer } from './gauge.ts'
import { describeLargest, heldBytes } from './largest.ts'
import { fullLevel, MemoryWatch } from './memoryWatch.ts'
import { withSnapshotRoom } from './snapshotRoom.ts'
import { reportRoom, withNotices } from './reportMemory.ts'

interface Settings extends Reporting {
  readonly full$: Observable<boolean>
  readonly scheduler: SchedulerLike
}

/** What a node has for its memory. */
export interface Memory {
  /** Absent where nothing can be measured, as in virtual time. */
  readonly watch: MemoryWatch | undefined
  readonly data: DataOfMachine
  /** The application's own `full$`, for the engine to subscribe to. */
  readonly full$: Observable<boolean>
  /** An effect of the engine. */
  readonly effect: () => Observable<Event>
  readonly usage: () => MemoryUsage | undefined
}

/** Joins the watch with a node's machine, its notices and its reducer. */
export function createMemory(
  options: { readonly machine: object; readonly scheduler?: unknown },
  driver: MachineDriver<never, unknown>,
  { full$, scheduler, notices }: Settings,
  dispatcher: () => { readonly state: State; readonly state$: Observable<State> },
): Memory {
  const { machine } = options
  // The watch begins before the node has members.
  let processes = 1
  const gauge = options.scheduler === undefined ? gaugeOfProcess(() => processes) : undefined
  const data = new DataOfMachine(machine, driver)
  const applied = () => {
    const { snapshots, appliedIndex, catchUp, members } = dispatcher().state
    if (SHARES_HOST in options) processes = Math.max(1, serversOf(members).length)
    return catchUp === 'done' && snapshots.restoring === undefined ? appliedIndex : undefined
  }
  const holdings = () => {
    const { log } = dispatcher().state
    const entries = { count: log.lastIndex - log.base.index, bytes: bytesAfter(log, 0) }
    return { machine, driver, log: entries }
  }
  const { maxMemory } = data.ownLimit ?? {}
  const limited =
    gauge && maxMemory ? withContainer(gauge, maxMemory / fullLevel(gauge.limits.heap)) : gauge
  const watch =
    limited &&
    new MemoryWatch(
      withSnapshotRoom(limited, machine, () => driver.reducer?.view().state),
      {
        applied,
        held: () => heldBytes(holdings()),
        canRefuse: (it) => data.canRefuse(it),
      },
    )
  const largest = ({ used, kind }: MemoryUsage): string => {
    // The bytes of the log are outside the heap.
    const counted = kind === 'heap' ? { ...holdings(), log: { count: 0, bytes: 0 } } : holdings()
    const phrase = describeLargest(counted, used)
    return phrase === undefined ? '' : `, and ${phrase}`
  }
  const isFull$ = new BehaviorSubject(false)
  const declared$ = defer(() => dispatcher().state$).pipe(
    map(() => data.declares),
    first(Boolean, false),
  )
  const reading$ = watch?.reading$.pipe(withNotices(notices, largest, data.ownLimit))
  // Only `grows` makes the other servers act on it. A machine in a thread declares that once it is open.
  const isReported$ = isFull$.pipe(switchMap((isFull) => (isFull ? declared$ : of(false))))
  return {
    watch,
    data,
    full$: full$.pipe(tap((isFull) => isFull$.next(isFull))),
    effect: () => reportRoom(reading$, isReported$, scheduler),
    usage: () => {
      if (watch === undefined) return undefined
      const { used, limit, size, kind, isHigh, isFull } = watch.latest
      return { used, limit, size, kind, isHigh, isFull }
    },
  }
}
