import {
  BehaviorSubject,
  combineLatest,
  defer,
  EMPTY,
  first,
  map,
  of,
  startWith,
  switchMap,
  tap,
} from 'rxjs'
import type { Observable, SchedulerLike } from 'rxjs'
import type { Event } from '../../lib/protocol/events.ts'
import { bytesAfter } from '../../lib/protocol/log.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { MemoryUsage } from '../../lib/types/toolTypes.ts'
import type { Facts } from '../machines/common/facts.ts'
import type { MachineDriver } from '../machines/driver.ts'
import type { Reporting } from '../notices/notices.ts'
import { growthSince, logLimit, reserveOf, takeCensus, type Dated } from './census.ts'
import { DataOfMachine } from './dataOfMachine.ts'
import { FULL, gaugeOfProcess, processesOf, withContainer } from './gauge.ts'
import { MemoryWatch } from './memoryWatch.ts'
import { reportRoom, roomOf, withNotices } from './reportMemory.ts'

interface Settings extends Reporting {
  readonly full$: Observable<boolean>
  readonly refuseWhenFull: boolean
  readonly scheduler: SchedulerLike
}

/** What a node has for its memory. */
export interface Memory {
  /** For the gate. Absent where nothing can be measured, as in virtual time, or nothing is refused. */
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
  { full$, refuseWhenFull, scheduler, notices }: Settings,
  dispatcher: () => { readonly state: State; readonly state$: Observable<State> },
): Memory {
  const { machine } = options
  // The watch begins before the node has members.
  let processes = 1
  const gauge = options.scheduler === undefined ? gaugeOfProcess(() => processes) : undefined
  const data = new DataOfMachine(machine, driver)
  const applied = () => {
    const { snapshots, appliedIndex, catchUp } = dispatcher().state
    processes = processesOf(options, dispatcher().state)
    return catchUp === 'done' && snapshots.restoring === undefined ? appliedIndex : undefined
  }
  const { maxMemory } = data.ownLimit ?? {}
  const limited = gauge && maxMemory ? withContainer(gauge, maxMemory / FULL.container) : gauge
  let census: Dated | undefined
  const held = () =>
    census?.bytes === undefined
      ? undefined
      : census.bytes + bytesBesideState(dispatcher().state, driver.facts())
  const watch =
    limited &&
    new MemoryWatch(limited, {
      applied,
      held,
      hasApplication: data.ownLimit === undefined,
      reserve: (of) => reserveOf(census, of),
      growth: (heap) => (census ? growthSince(census, heap, applied()) : 0),
      canRefuse: (it) => data.canRefuse(it),
    })
  const isFull$ = new BehaviorSubject(false)
  const declared$ = defer(() => dispatcher().state$).pipe(
    map(() => data.declares),
    first(Boolean, false),
  )
  const state = () => driver.reducer?.view().state
  const reading$ = (watch?.reading$ ?? EMPTY).pipe(
    takeCensus(
      { machine, applied, state, held: driver.held },
      scheduler,
      (latest) => (census = latest),
    ),
    // A small state is counted at once, in time for the first warning.
    map((it) => watch!.withOwner(it)),
    withNotices(notices, held, refuseWhenFull, data.ownLimit),
  )
  // Only `grows` makes the other servers act on it. A machine in a thread declares that once it is open.
  const isReported$ = isFull$.pipe(switchMap((isFull) => (isFull ? declared$ : of(false))))
  const room$ = combineLatest([reading$.pipe(startWith(undefined)), isReported$]).pipe(
    map(([it, says]) => roomOf(refuseWhenFull ? it : undefined, says, it && logLimit(it))),
  )
  return {
    watch: refuseWhenFull ? watch : undefined,
    data,
    full$: full$.pipe(tap((isFull) => isFull$.next(isFull))),
    effect: () => reportRoom(room$, scheduler),
    usage: () => {
      if (watch === undefined) return undefined
      const { used, limit, size, kind, isHigh, isFull } = watch.latest
      return { used, limit, size, kind, isHigh, isFull }
    },
  }
}

/** A session without its results. */
const SESSION_BYTES = 530

/** What a node holds beside its state, from counters. */
const bytesBesideState = ({ log }: State, { sessions, outbox, timers }: Facts): number =>
  bytesAfter(log, 0) +
  sessions.size * SESSION_BYTES +
  sessions.resultBytes +
  outbox.size +
  timers.bytes
