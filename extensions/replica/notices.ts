import {
  distinctUntilChanged,
  EMPTY,
  filter,
  interval,
  map,
  switchMap,
  take,
  takeWhile,
  withLatestFrom,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import type { Members, MembershipChange, Notice } from 'rxraft'
import { listedIds } from './rules/bootstrap.ts'
import { awaitsRestart } from './rules/healing.ts'
import type { Saved } from './rules/profile.ts'
import type { ReplicaState, Settings } from './rules/state.ts'
import type { Waiting } from './rules/waiting.ts'

/** An ordinary start waits less. */
const WAITING_MS = 5_000

const notice = (code: string, message: string): Notice => ({
  type: 'notice',
  source: 'engine',
  code,
  message,
})

/** The engine's advice for these is to change the members by hand, which a replica does itself. */
export const isMisleading = ({ code }: Notice): boolean =>
  code === 'removed' || code === 'no-leader'

export const waitingNotices = (
  waiting$: Observable<Waiting | undefined>,
  state$: Observable<ReplicaState>,
  scheduler: SchedulerLike,
): Observable<Notice> => {
  const texts$ = interval(WAITING_MS, scheduler).pipe(
    withLatestFrom(waiting$.pipe(filter((waiting) => waiting !== undefined))),
    map(([, { message, remedy }]) => `${message}. ${remedy}`),
    distinctUntilChanged(),
  )
  return waiting$.pipe(
    map((waiting) => waiting !== undefined),
    distinctUntilChanged(),
    switchMap((isWaiting) => (isWaiting ? texts$ : EMPTY)),
    withLatestFrom(state$, waiting$),
    map(([text, state, waiting]) => ({
      ...notice('replica-waiting', text),
      level: isPlanned(state, waiting) ? 'info' : 'warn',
    })),
  )
}

/** Work may take long in a normal shutdown, the other replicas may have stopped first, and a restart takes a while. */
const isPlanned = (state: ReplicaState, waiting: Waiting | undefined): boolean =>
  state.leaving?.needsSuccessor === false ||
  (waiting?.code === 'no-standby' && awaitsRestart(state))

/**
 * Empty replicas cannot tell a first start from a wrong directory or the loss of all disks. So the text suits both, and
 * only the replica that began the cluster prints it.
 */
export const bootstrapNotices = (
  state$: Observable<ReplicaState>,
  atStart: Saved,
  directory: string | undefined,
): Observable<Notice> =>
  state$.pipe(
    takeWhile(
      ({ settings }) => !atStart.knowsCluster && (!settings.isAlone || directory !== undefined),
    ),
    filter(({ saved }) => saved.initialMembers !== undefined),
    take(1),
    map(({ saved, settings }) => {
      const later = mayAlwaysBootstrap(settings)
        ? '. Otherwise give all later starts `bootstrap: false`'
        : ''
      const advice =
        settings.isAlone || settings.isSameHost
          ? 'If you expected existing data, check `directory`'
          : `If you expected existing data, stop the replicas, and check their volumes and \`discover\`${later}`
      const place = directory === undefined ? '' : ` in ${directory}`
      return {
        ...notice(
          'new-cluster',
          `began a new, empty cluster${place}, as is normal at a first start. ${advice}`,
        ),
        level: saved.initialMembers!.voters[0] === saved.id ? 'warn' : 'info',
      }
    }),
  )

const mayAlwaysBootstrap = ({ bootstrap, bootstrapUntil }: Settings): boolean =>
  bootstrap !== false && bootstrapUntil === undefined

/** Warns once if there are enough replicas for two clusters. */
export const crowdNotices = (state$: Observable<ReplicaState>): Observable<Notice> =>
  state$.pipe(
    takeWhile(({ settings }) => mayAlwaysBootstrap(settings) && !settings.isSameHost),
    filter((state) => {
      const enough = 2 * Number(state.settings.bootstrap)
      return state.probes.size >= enough && listedIds(state).length >= enough
    }),
    take(1),
    map(({ settings }) =>
      notice(
        'many-replicas',
        `\`discover\` lists enough replicas for two clusters: ${Number(settings.bootstrap)} empty ones that see only each other would bootstrap their own. Set \`bootstrap: false\` once the cluster exists`,
      ),
    ),
  )

export function changeNotices({
  voters = [],
  learners = [],
  remove = [],
  addresses = {},
}: MembershipChange): Notice[] {
  const parts = [
    ...voters.map((id) => `${id} votes`),
    ...learners.map((id) => `${id} is a standby`),
    ...remove.map((id) => `${id} is removed`),
    ...Object.entries(addresses).map(([id, address]) => `${id} is at ${address}`),
  ]
  return parts.length === 0 ? [] : [notice('members-healed', parts.join(', '))]
}

/**
 * A replica keeps its vote in each normal restart, so this warns only if it has waited in vain to pass the vote on.
 * Another replica can take the vote only if the remaining voters are a majority.
 */
export const leftAsVoter = ({ voters }: Members, hasTimedOut: boolean): Notice => ({
  ...notice(
    'left-as-voter',
    voters.length > 2
      ? 'this replica stops and remains a voter. Start it again, or start another replica while the other voters run'
      : 'this replica stops, and the cluster cannot write without its vote. Start it again, with its disk',
  ),
  level: hasTimedOut ? 'warn' : 'info',
})
