import {
  catchError,
  defer,
  EMPTY,
  exhaustMap,
  filter,
  first,
  ignoreElements,
  map,
  merge,
  of,
  takeWhile,
  tap,
  timer,
  concatWith,
  type Observable,
  type OperatorFunction,
  type SchedulerLike,
} from 'rxjs'
import { fullMembers, fullVoters, hasVote } from '../../lib/protocol/members.ts'
import { UpgradeBlocked, UpgradeRefused } from '../../lib/protocol/errors.ts'
import type { Event } from '../../lib/protocol/events.ts'
import { leaderOf, type State } from '../../lib/protocol/state.ts'
import { peerOf } from '../../lib/protocol/comparison/peers.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Millis, NodeId } from '../../lib/protocol/types.ts'
import { firstChanged } from '../../lib/protocol/entries/upgrades.ts'
import { upgradeFailureIn } from '../machines/common/deduplication.ts'
import { knownVersions } from '../hotStreams.ts'
import { deadline, polling, type CallContext } from '../comparison/calls.ts'

/** The pause between two attempts of `autoUpgrade`. A trial can be costly, so a failed one has a longer pause. */
const [RETRY_MS, RETRY_TRIAL_MS] = [1_000, 60_000]

/** A learner counts as dead after this silence. A replica that leaves may pause for as long in its work. */
const SILENCE_MS = 10_000

/** The servers that must have the code of a version before an upgrade. */
export type Awaited = (state: State) => readonly NodeId[]

export const voters: Awaited = ({ members }) => fullVoters(members)

/** Nobody has chosen the moment of an upgrade by itself, so it must not stop a learner that serves its callers. */
const votersAndLiveLearners =
  (scheduler: SchedulerLike): Awaited =>
  ({ members, role, config }) => {
    const deadBefore = scheduler.now() - Math.max(SILENCE_MS, config.electionTimeoutMax)
    const isDead = (id: NodeId): boolean =>
      role.type === 'leader' && role.progress.some((it) => it.id === id && it.contact < deadBefore)
    return fullMembers(members).filter((id) => hasVote(members, id) || !isDead(id))
  }

function lacking(
  state: State,
  awaited: Awaited,
  version: number,
  since?: Millis,
): readonly NodeId[] {
  const known = knownVersions(state, since)
  const own = state.config.machine?.versionHashes?.slice(0, version) ?? []
  const hasOtherCode = (id: NodeId): boolean =>
    firstChanged(own, peerOf(state, id).report?.machine?.versionHashes ?? []) !== undefined
  return awaited(state).filter((id) => !(known[id]! >= version) || hasOtherCode(id))
}

/** Says why an upgrade is not committed. With `force`, no earlier step has checked the voters. */
export function whyUncommitted(state: State, version: number): string {
  const leader = leaderOf(state)
  if (leader === undefined) return `no leader is known that could commit version ${version}`
  const known = knownVersions(state)[leader]
  return known !== undefined && known < version
    ? `the leader ${leader} has version ${known} of the machine, and even a forced upgrade needs version ${version} there. Deploy it on ${leader}, or transfer the leadership`
    : `the leader ${leader} has not committed version ${version}, which needs a majority of the voters`
}

/**
 * Completes when the awaited servers have the code of `version`. Only new answers count, because a
 * server may have been rolled back.
 */
export const awaitCode = (
  node: CallContext,
  awaited: Awaited,
  version: number,
  timeout: Millis,
  scheduler: SchedulerLike,
): Observable<never> =>
  defer(() => {
    const since = scheduler.now()
    const late$ = deadline(timeout, scheduler).pipe(
      map(() => {
        throw new UpgradeBlocked(
          version,
          lacking(node.state, awaited, version, since),
          knownVersions(node.state, since),
        )
      }),
    )
    return merge(polling(node, scheduler), late$).pipe(
      first((state) => lacking(state, awaited, version, since).length === 0),
      ignoreElements(),
    )
  })

/**
 * Errors if a member has newer code than this server, for which a call without a version was surely meant. That member
 * may have been rolled back since it last answered, so it is asked again.
 */
export const refuseOldCode = (
  node: CallContext,
  timeout: Millis,
  scheduler: SchedulerLike,
): Observable<never> =>
  defer(() => {
    const newest = (since?: Millis): number =>
      Math.max(...Object.values(knownVersions(node.state, since)))
    const own = node.state.config.machineVersion ?? 0
    if (newest() === own) return EMPTY
    const since = scheduler.now()
    const settled$ = polling(node, scheduler).pipe(
      filter(() => newest() === own || newest(since) > own),
    )
    return merge(settled$, deadline(timeout, scheduler)).pipe(
      first(),
      tap(() => {
        const [version, known] = [newest(), knownVersions(node.state)]
        const older = Object.keys(known).filter((id) => known[id]! < version)
        if (version > own) throw new UpgradeBlocked(version, older.sort(), known)
      }),
      ignoreElements(),
    )
  })

/** The effect of `autoUpgrade`: a leader upgrades once all servers that answer have its version, and all voters. Emits a notice if the trial fails. */
export function upgradeWhenReady(
  upgrade: (awaited: Awaited) => Observable<number>,
  driver: { version(): number },
  scheduler: SchedulerLike,
): OperatorFunction<Step, Event> {
  const awaited = votersAndLiveLearners(scheduler)
  const isDue = ({ state }: Step): boolean => {
    const { machineVersion = 0 } = state.config
    if (state.role.type !== 'leader' || state.catchUp !== 'done') return false
    return machineVersion > driver.version() && lacking(state, awaited, machineVersion).length === 0
  }
  const pause = (ms: Millis) => timer(ms, scheduler).pipe(ignoreElements())
  const recover = (cause: unknown): Observable<Event> => {
    if (!(cause instanceof UpgradeRefused)) return pause(RETRY_MS)
    const { message } = cause
    const notice = {
      type: 'notice',
      source: 'engine',
      code: 'upgrade-refused',
      message,
      cause,
    } as const
    return of({ ...notice, at: scheduler.now() }).pipe(concatWith(pause(RETRY_TRIAL_MS)))
  }
  // Effects get a step before the node does, so the call waits for a moment.
  const attempt$ = pause(0).pipe(
    concatWith(defer(() => upgrade(awaited))),
    ignoreElements(),
    catchError(recover),
  )
  // A reducer replays the failures of earlier starts, whose code may have been corrected since.
  let replayEnd = 0
  const hasNewFailure = ({ events, state, applied }: Step): boolean => {
    if (events.some(({ type }) => type === 'restored')) replayEnd = state.log.lastIndex
    return applied.some((one) => one.batch.index > replayEnd && upgradeFailureIn(one))
  }
  return (steps) =>
    steps.pipe(
      takeWhile(({ state }) => !state.disk.isLoaded || (state.config.machineVersion ?? 0) > 0),
      // Each further attempt would keep all servers busy again, so it needs a restart or a caller.
      takeWhile((step) => !hasNewFailure(step)),
      filter(isDue),
      exhaustMap(() => attempt$),
    )
}
