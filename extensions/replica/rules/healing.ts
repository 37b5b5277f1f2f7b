import type { Index, MembershipChange, Millis, NodeId } from 'rxraft'
import { peerAddress } from '../addresses.ts'
import type { Lead, Profile } from './profile.ts'
import { advertised, type Action, type ReplicaState } from './state.ts'
import { isInLatestLookup, running } from './survey.ts'
import { hasVote, isMember } from './view.ts'

/** The leader keeps the members right: rules 7 to 11 of docs/internals/replicas.md. */

const VOTER_SILENCE_MS = 10_000
const RESTART_MS = 60_000
const STANDBY_SILENCE_MS = 600_000

/** Begins the next action, once the one before has ended. */
export function heal(state: ReplicaState): ReplicaState {
  const { view, settings } = state
  if (!isIdleLeader(state) || view.identity === undefined || settings.isAlone) return state
  const plan = updateStandbys(state) ?? resize(state) ?? moveVotes(state, wantedVoters(state))
  if (plan === undefined) return state
  const to = plan.learners?.includes(state.saved.id) ? transferTarget(state) : undefined
  const action: Action =
    to === undefined
      ? { type: 'change', plan: { ...plan, expected: view.members.index } }
      : { type: 'transfer', to }
  return { ...state, action }
}

const isIdleLeader = ({ view, action }: ReplicaState): boolean =>
  view.progress !== undefined && view.isSettled && action === undefined

const wantedVoters = ({ view: { members }, settings }: ReplicaState): number =>
  members.wantedVoters ?? Math.max(settings.voters, members.voters.length)

/** Everything that needs no joint configuration: new and dead standbys, and addresses. */
function updateStandbys(state: ReplicaState): MembershipChange | undefined {
  const { view, saved } = state
  const { members } = view
  const staying = applicants(state).filter(({ address, leaving }) => address && !leaving)
  const learners = staying.map(({ id }) => id).filter((id) => !isMember(view, id))
  const remove = members.learners.filter(
    (id) => isGone(state, id, STANDBY_SILENCE_MS) && !mayBeWorking(state, id),
  )
  const moved = [{ id: saved.id, address: advertised(state) }, ...staying].flatMap(
    ({ id, address }) => {
      const logged = members.addresses[id] ?? ''
      const isRight = address === undefined || address === logged || address === peerAddress(logged)
      return isRight ? [] : [[id, address] as const]
    },
  )
  if (learners.length + remove.length + moved.length === 0 && members.wantedVoters !== undefined)
    return undefined
  return {
    learners,
    remove,
    addresses: Object.fromEntries(moved),
    wantedVoters: wantedVoters(state),
  }
}

/** The running replicas that are members of this cluster, or want to be. */
const applicants = (state: ReplicaState): Profile[] =>
  running(state).filter(({ id, joins }) => joins === state.view.identity && id !== state.saved.id)

function resize(state: ReplicaState): MembershipChange | undefined {
  const { members } = state.view
  const asked = applicants(state).find(({ resize }) => resize?.expected === members.index)
  const wanted = state.resize ?? asked?.resize?.voters
  if (wanted === undefined) return undefined
  if (wanted >= members.voters.length)
    return wanted === members.wantedVoters
      ? undefined
      : { ...moveVotes(state, wanted), wantedVoters: wanted }
  const worth = (id: NodeId): number =>
    2 * Number(isSteady(state, id)) + Number(id === state.saved.id)
  return {
    learners: members.voters.toSorted((a, b) => worth(b) - worth(a)).slice(wanted),
    wantedVoters: wanted,
  }
}

/** Each voter that is gone or leaving trades roles with a standby. Further standbys fill free places. */
function moveVotes(state: ReplicaState, wanted: number): MembershipChange | undefined {
  const standbys = fitStandbys(state)
  const { voters, witnesses } = state.view.members
  const leaving = voters.filter((id) => isLeaving(state, id))
  const unfit = [...new Set([...goneVoters(state), ...leaving])].filter(
    (id) => !witnesses.includes(id),
  )
  if (state.settings.isSameHost && unfit.length > 0) return followProcesses(state, wanted)
  const demoted = unfit.slice(0, standbys.length)
  const size = sizeFor(voters.length + standbys.length - demoted.length, wanted)
  const promoted = standbys.slice(0, demoted.length + Math.max(0, size - voters.length))
  return promoted.length === 0 ? undefined : { voters: promoted, learners: demoted }
}

/** An even number of voters survives no more failures than one voter less. */
const sizeFor = (possible: number, wanted: number): number =>
  possible >= wanted ? wanted : possible - ((possible + 1) % 2)

/** Rule 23: on one host, only processes that stay have votes. If none stays, the leader keeps the only one. */
function followProcesses(state: ReplicaState, wanted: number): MembershipChange | undefined {
  const { voters } = state.view.members
  const own = state.saved.id
  const steady = [...new Set([own, ...voters])].filter((id) => isSteady(state, id))
  const all = [...steady, ...fitStandbys(state)]
  // A change that needs a process which has just died never ends. A transfer to it only fails.
  const mustBeSure = state.leavingSince !== undefined && transferTarget(state) === undefined
  const isHeard = (id: NodeId) => (state.peers.get(id)?.heardAt ?? 0) > state.leavingSince!
  const fit = mustBeSure ? all.filter(isHeard) : all
  const chosen = fit.length === 0 ? [own] : fit.slice(0, sizeFor(fit.length, wanted))
  const learners = voters.filter((id) => !chosen.includes(id))
  if (learners.length === 0) return undefined
  return { voters: chosen.filter((id) => !voters.includes(id)), learners }
}

function fitStandbys(state: ReplicaState): NodeId[] {
  const { learners, witnesses } = state.view.members
  return learners
    .filter((id) => isSteady(state, id) && !witnesses.includes(id))
    .filter((id) => matchOf(state, id) > 0 && state.peers.get(id)?.profile.isCaughtUp === true)
    .sort((a, b) => matchOf(state, b) - matchOf(state, a))
}

function transferTarget(state: ReplicaState): NodeId | undefined {
  const { voters, witnesses } = state.view.members
  return voters.find(
    (id) =>
      isSteady(state, id) && !witnesses.includes(id) && state.peers.get(id)?.profile.isCaughtUp,
  )
}

/** Who can lead in place of a leaving leader that no standby relieves yet. */
export const nextLeader = (state: ReplicaState): NodeId | undefined =>
  state.leaving !== undefined && isIdleLeader(state) ? transferTarget(state) : undefined

export const goneVoters = (state: ReplicaState): NodeId[] =>
  state.view.members.voters.filter((id) => isGone(state, id, VOTER_SILENCE_MS))

/** Every missing voter has announced its stop, and is not overdue yet. */
export function awaitsRestart(state: ReplicaState): boolean {
  const gone = goneVoters(state)
  return (
    gone.length > 0 && gone.every((id) => isLeaving(state, id) && silenceOf(state, id) < RESTART_MS)
  )
}

const isGone = (state: ReplicaState, id: NodeId, limit: Millis): boolean =>
  !answers(state, id) &&
  (silenceOf(state, id) >= limit || isLeaving(state, id) || isDisplaced(state, id))

/** A leaving replica never joins again, so a short pause in its work must not remove it. */
const mayBeWorking = (state: ReplicaState, id: NodeId): boolean =>
  state.peers.get(id)?.profile.leaving?.hasWork === true && silenceOf(state, id) < VOTER_SILENCE_MS

/** Another replica has its address, and it runs nowhere else. */
function isDisplaced(state: ReplicaState, id: NodeId): boolean {
  const logged = peerAddress(state.view.members.addresses[id] ?? '')
  const others = running(state)
  return (
    others.every((other) => other.id !== id) &&
    others.some(({ address }) => address && peerAddress(address) === logged)
  )
}

const progressOf = ({ view }: ReplicaState, id: NodeId) => view.progress?.find((it) => it.id === id)

const matchOf = (state: ReplicaState, id: NodeId): Index => progressOf(state, id)?.match ?? 0

const silenceOf = (state: ReplicaState, id: NodeId): Millis =>
  id === state.saved.id ? 0 : state.now - (progressOf(state, id)?.contact ?? state.now)

const answers = (state: ReplicaState, id: NodeId): boolean =>
  silenceOf(state, id) < Math.max(1_000, state.view.electionTimeout)

/** What others say counts only for a replica that this one has never heard. */
export function isLeaving(state: ReplicaState, id: NodeId): boolean {
  const known = id === state.saved.id ? state : state.peers.get(id)?.profile
  if (known !== undefined) return known.leaving !== undefined
  return running(state).some(({ leavers }) => leavers.includes(id))
}

const isSteady = (state: ReplicaState, id: NodeId): boolean =>
  answers(state, id) && !isLeaving(state, id)

/** What this replica tells the others if it leads. */
export function leadOf(state: ReplicaState): Lead | undefined {
  const { progress, members } = state.view
  if (progress === undefined) return undefined
  const voters = [...new Set([...members.voters, ...members.outgoing])]
  return {
    unsteady: voters.filter((id) => !isSteady(state, id)),
    ackedByAll: Math.min(...voters.map((id) => matchOf(state, id))),
    // A change under way may need the old voters, or promote a standby that has begun to leave.
    released: isIdleLeader(state) ? released(state) : [],
  }
}

function released(state: ReplicaState): string[] {
  const self = {
    id: state.saved.id,
    incarnation: state.settings.incarnation,
    leaving: state.leaving,
  }
  return [self, ...running(state)]
    .filter(
      ({ id, leaving }) =>
        leaving &&
        (!hasVote(state.view, id) ||
          !(leaving.needsSuccessor || expectsSuccessor(state) || isNeededByOthers(state))),
    )
    .map(({ incarnation }) => incarnation)
}

/** On one host the last voter stops last, because the jobs and the last calls of the others still need commits. */
const isNeededByOthers = (state: ReplicaState): boolean =>
  state.settings.isSameHost &&
  state.view.members.learners.some(
    (id) =>
      isInLatestLookup(state, state.peers.get(id)?.profile.address ?? '') &&
      (answers(state, id) || mayBeWorking(state, id)),
  )

/** On one host each process is soon heard, and standbys of an earlier start must not delay a stop. */
const mayBeRunning = (state: ReplicaState, id: NodeId): boolean =>
  state.settings.isSameHost
    ? running(state).some((other) => other.id === id)
    : !isGone(state, id, VOTER_SILENCE_MS)

/** Whether a replica that stays may soon be fit to vote. */
const expectsSuccessor = (state: ReplicaState): boolean =>
  state.view.members.learners.some((id) => !isLeaving(state, id) && mayBeRunning(state, id)) ||
  running(state).some(
    ({ id, identity, leaving }) => !identity && !leaving && !isMember(state.view, id),
  )
