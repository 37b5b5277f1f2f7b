import type { NodeId } from 'rxraft'
import { leadOf } from './healing.ts'
import type { Lead, Profile, Votes } from './profile.ts'
import { leaderlessFor, save, type ReplicaState } from './state.ts'
import { isInLatestLookup, listedAddresses, running } from './survey.ts'
import { isMember } from './view.ts'

/** When a replica joins, is ready, and may stop: rules 11 to 13 of docs/internals/replicas.md. */

/** The clusters of this replica and of all that it hears. */
export const identities = (state: ReplicaState): string[] =>
  [...new Set(running(state).map(({ identity }) => identity)).add(state.view.identity)].filter(
    (identity) => identity !== undefined,
  )

/** The identity of the cluster whose member this replica wants to be. */
export function clusterToJoin(state: ReplicaState): string | undefined {
  if (state.view.identity !== undefined) return state.view.identity
  if (!state.saved.knowsCluster) return undefined
  const hasAskedAll = listedAddresses(state).every((address) => {
    const probe = state.probes.get(address)
    return (probe?.found ?? probe?.failure) !== undefined
  })
  if (!hasAskedAll || identities(state).length > 1) return undefined
  return listedAddresses(state)
    .filter((address) => isInLatestLookup(state, address))
    .flatMap((address) => state.probes.get(address)?.found?.identity ?? [])[0]
}

/** Rule 18: the record keeps a second copy of the identity. */
export function noteIdentity(state: ReplicaState): ReplicaState {
  const { identity = state.saved.belongsTo } = state.view
  return identity === state.saved.belongsTo ? state : save(state, { belongsTo: identity })
}

const staysAlone = ({ view: { members }, saved }: ReplicaState, noted: Votes): boolean =>
  members.learners.length === 0 &&
  [members, noted].every(({ voters, outgoing }) => [...voters, ...outgoing].join() === saved.id)

/** Rule 22: the record says which places a quorum needs. */
export function noteVotes(state: ReplicaState): ReplicaState {
  const { members, last } = state.view
  const { voters, outgoing, index } = members
  const { votes } = state.saved
  const isNoted = votes?.index === index && votes.term === last.term
  if (!state.settings.isSameHost || isNoted || last.index === 0) return state
  // No other place learns of a lone member's terms, and an unchanged record lets it start on a full disk.
  if (votes !== undefined && staysAlone(state, votes)) return state
  return save(state, { votes: { voters, outgoing, index, term: last.term } })
}

export const latestLead = (state: ReplicaState): Lead | undefined =>
  leadOf(state) ?? state.peers.get(state.view.leader ?? '')?.profile.lead

const isServing = ({ view, saved }: ReplicaState): boolean =>
  view.isReady && isMember(view, saved.id)

export const isReady = (state: ReplicaState): boolean =>
  isServing(state) && !state.saved.isNewcomer && state.leaving === undefined

/** A deploy stops the next replica once this one is ready. So every voter must have answered since it joined. */
export function advanceNewcomer(state: ReplicaState): ReplicaState {
  if (!state.saved.isNewcomer || !isServing(state)) return state
  const { joinedAt = state.view.members.index } = state
  const lead = latestLead(state)
  const isWhole = lead?.unsteady.length === 0 && lead.ackedByAll >= joinedAt
  return isWhole ? save(state, { isNewcomer: false }) : { ...state, joinedAt }
}

/** Whether a leaving replica gains nothing by running on. */
export function mayStop(state: ReplicaState): boolean {
  const { leaving, settings, view } = state
  if (leaving === undefined) return false
  if (settings.isAlone || view.members.voters.length === 0) return true
  const leads = [
    leadOf(state),
    ...running(state)
      .filter(({ identity }) => identity === view.identity)
      .map(({ lead }) => lead),
  ]
  if (leads.some((lead) => lead?.released.includes(settings.incarnation))) return true
  if (leaving.needsSuccessor) return false
  // A leader that is no replica answers no probes, and moves no votes.
  if (view.leader !== undefined)
    return view.progress === undefined && !state.peers.has(view.leader) && hasProbedAll(state)
  // On one host, the next leader takes the vote away even without a standby.
  if (settings.isSameHost && state.shortfall === undefined) return false
  return (
    leaderlessFor(state) >= 2 * view.electionTimeout &&
    !running(state).some((other) => mayTakeVote(state, other))
  )
}

const hasProbedAll = ({ probes }: ReplicaState): boolean =>
  [...probes.values()].every(({ isOpen }) => !isOpen)

const mayTakeVote = (state: ReplicaState, { id, leaving }: Profile): boolean =>
  leaving === undefined &&
  !state.view.members.voters.includes(id) &&
  lostQuorum(state) === undefined

/** The voters that do not run, if the others are no majority, and the replica with the most complete log. */
export function lostQuorum(state: ReplicaState): { missing: NodeId[]; best: NodeId } | undefined {
  const { saved, view } = state
  const all = [{ id: saved.id, last: view.last, voters: view.members.voters }, ...running(state)]
  const best = all.toSorted(
    (a, b) => b.last.term - a.last.term || b.last.index - a.last.index || (a.id < b.id ? -1 : 1),
  )[0]!
  for (const voters of [best.voters, view.members.outgoing]) {
    const missing = voters.filter((voter) => all.every(({ id }) => id !== voter))
    if (missing.length > 0 && 2 * missing.length >= voters.length) return { missing, best: best.id }
  }
  return undefined
}
