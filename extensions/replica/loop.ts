import {
  catchError,
  concat,
  connect,
  distinctUntilChanged,
  EMPTY,
  endWith,
  filter,
  ignoreElements,
  interval,
  map,
  merge,
  mergeMap,
  observeOn,
  of,
  queueScheduler,
  scan,
  startWith,
  Subject,
  take,
  timer,
  withLatestFrom,
  type Observable,
} from 'rxjs'
import { messageOf, type DiskLost, type Notice, type RaftNode } from 'rxraft'
import type { ReplicaNode } from './node.ts'
import { changeNotices } from './notices.ts'
import { persist, type Save } from './persist.ts'
import type { Profile, Saved } from './rules/profile.ts'
import {
  initialState,
  type Action,
  type ReplicaEvent,
  type ReplicaState,
  type Reply,
  type Settings,
} from './rules/state.ts'
import { profileOf, reduce } from './rules/step.ts'
import { isAlike, viewOf, type View } from './rules/view.ts'

const TICK_MS = 250

/** All that the rules need of the world. A simulation has its own. */
export interface World {
  readonly settings: Settings
  readonly saved: Saved
  /** Where its user may expect existing data. */
  readonly directory?: string | undefined
  readonly save: Save
  /** Runs before the application learns of the error. */
  readonly noteLoss: (error: DiskLost) => void
  readonly lookups$: Observable<ReplicaEvent>
  readonly probe: (address: string, own: Profile) => Observable<Reply>
  readonly companion?: Companion | undefined
}

/** Runs as long as the replica does. The rules get its events. */
export type Companion = (
  state$: Observable<ReplicaState>,
  replica: Pick<ReplicaNode<never, never>, 'leave' | 'stop' | 'scheduler' | 'tools'>,
  /** True from the call on. The state shows a leave only after the save that is under way. */
  isLeaving: () => boolean,
) => Observable<ReplicaEvent | Notice>

type Engine = Pick<RaftNode<never, never>, 'trace$' | 'scheduler' | 'change' | 'transfer'>

/**
 * Lookups, probes, calls and the engine's states merge into one stream, which the rules scan. Emits each state once it
 * is saved, and the notices of changes. Begins when the node has locked and loaded its directory.
 */
export function loop(
  node: Engine,
  world: World,
  calls$: Observable<ReplicaEvent>,
): Observable<ReplicaState | Notice> {
  return node.trace$.pipe(
    catchError(() => EMPTY),
    filter((trace) => trace.type === 'step'),
    filter(({ step }) => step.state.disk.isLoaded),
    map(({ step }) => viewOf(step.state)),
    connect((views$) =>
      views$.pipe(
        take(1),
        mergeMap((first) => run(node, world, calls$, views$.pipe(startWith(first)))),
      ),
    ),
  )
}

function run(
  node: Engine,
  world: World,
  calls$: Observable<ReplicaEvent>,
  views$: Observable<View>,
): Observable<ReplicaState | Notice> {
  const { scheduler } = node
  const results$ = new Subject<ReplicaEvent>()
  const ticks$ = merge(
    views$.pipe(distinctUntilChanged(isAlike)),
    interval(TICK_MS, scheduler),
  ).pipe(map((): ReplicaEvent => ({ type: 'tick' })))
  const states$ = merge(results$, calls$, ticks$, world.lookups$).pipe(
    // An effect may have its result at once, while the others have not seen the state yet.
    observeOn(queueScheduler),
    withLatestFrom(views$),
    scan(
      (state: ReplicaState | undefined, [event, view]) =>
        reduce(
          state ?? initialState(world.settings, world.saved, view),
          event,
          view,
          scheduler.now(),
        ),
      undefined,
    ),
    filter((state) => state !== undefined),
    persist(world.save),
  )
  return states$.pipe(
    connect((outputs$) => {
      const saved$ = outputs$.pipe(filter((output) => 'saved' in output))
      const probes$ = saved$.pipe(
        filter(({ due }) => due.length > 0),
        mergeMap((state) => probeAll(world, state)),
      )
      const actions$ = saved$.pipe(
        map(({ action }) => action),
        distinctUntilChanged(),
        filter((action) => action !== undefined),
        mergeMap((action) => act(node, action)),
      )
      const feedBack = (result: ReplicaEvent | Notice): Notice[] => {
        if (result.type === 'notice') return [result]
        results$.next(result)
        return []
      }
      return merge(outputs$, merge(probes$, actions$).pipe(mergeMap(feedBack)))
    }),
  )
}

function probeAll({ probe }: World, state: ReplicaState): Observable<ReplicaEvent> {
  const own = profileOf(state)
  const probeOne = (address: string) =>
    probe(address, own).pipe(
      map((reply): ReplicaEvent => ({ type: 'replied', address, ...reply })),
      catchError((error: unknown) =>
        of<ReplicaEvent>({ type: 'probeFailed', address, failure: messageOf(error) }),
      ),
    )
  return merge(...state.due.map(probeOne))
}

/** After a refusal the rules decide anew, by what is true then. */
function act(node: Engine, action: Action): Observable<ReplicaEvent | Notice> {
  const done$ =
    action.type === 'transfer'
      ? node.transfer(action.to).pipe(ignoreElements())
      : concat(node.change(action.plan).pipe(ignoreElements()), changeNotices(action.plan))
  return done$.pipe(
    catchError(() => timer(TICK_MS, node.scheduler).pipe(ignoreElements())),
    endWith({ type: 'actionEnded' } as const),
  )
}
