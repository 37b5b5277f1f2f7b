import type { Millis, NodeId } from 'rxraft'
import { peerAddress } from '../addresses.ts'
import type { Profile } from './profile.ts'
import type { Probe, ReplicaState, Reply } from './state.ts'
import { isMember } from './view.ts'

/** Keeps track of which replica answers where. */

/** An address counts for so long after the lookup has dropped it, so that partial lookups add up. */
const LINGER_MS = 5_000

/** A replica that is no member is forgotten after so much silence. */
const FORGET_MS = 60_000

export const MAX_ADDRESSES = 512

/** Time between two probes of one address: at most 4 probes a second in all, or 33 while this replica waits. */
export const periodFor = (addresses: number, isWaiting: boolean): Millis =>
  isWaiting ? Math.max(500, 30 * addresses) : Math.max(3_000, 250 * addresses)

/** Each probe costs both ends a TLS handshake, so on a starved host frequent ones make each other time out. */
const waitingPeriodFor = (addresses: number, { took = 0 }: Probe): Millis =>
  Math.min(Math.max(periodFor(addresses, true), 4 * took), periodFor(addresses, false))

const isRecent = ({ now, probes }: ReplicaState, heardAt: Millis): boolean =>
  now - heardAt < periodFor(probes.size, false) + 2_000

export const listedAddresses = ({ lookup, now }: ReplicaState): string[] =>
  [...(lookup?.listed ?? [])].filter(([, until]) => until > now).map(([address]) => address)

/** An address that lingers, or is left from before a failure, may belong to another deployment by now. */
export const isInLatestLookup = ({ lookup }: ReplicaState, address: string): boolean =>
  lookup?.failure === undefined && lookup?.listed.get(address) === Infinity

/** The replicas to which this one's own lookup has led, itself included. */
export const foundProfiles = (state: ReplicaState): Profile[] =>
  listedAddresses(state).flatMap((address) => state.probes.get(address)?.found ?? [])

/** The other replicas that run, as far as this one knows. */
export const running = (state: ReplicaState): Profile[] =>
  [...state.peers.values()]
    .filter(({ heardAt }) => isRecent(state, heardAt))
    .map(({ profile }) => profile)

/** Where a replica is. Probes count before the log, which only a leader can correct. */
export function addressOf(
  state: ReplicaState,
  id: NodeId,
  logged: string | undefined,
): string | undefined {
  const peer = state.peers.get(id)
  const isNewer = peer !== undefined && (logged === undefined || isRecent(state, peer.heardAt))
  return (isNewer ? peer.profile.address : undefined) ?? logged
}

export function noteLookup(state: ReplicaState, addresses: readonly string[]): ReplicaState {
  const { now, lookup } = state
  const before = listedAddresses(state)
  const listed = new Map([
    ...before.map((it) => [it, Math.min(lookup!.listed.get(it)!, now + LINGER_MS)] as const),
    ...addresses.map((it) => [it, Infinity] as const),
  ])
  const grownAt = lookup === undefined || listed.size > before.length ? now : lookup.grownAt
  return { ...state, lookup: { listed, grownAt } }
}

export function noteProfile(state: ReplicaState, profile: Profile): ReplicaState {
  const { id, incarnation, address } = profile
  const known = state.peers.get(id)?.profile
  // Probes overtake each other, and no incarnation stops leaving.
  const isLate = known?.incarnation === incarnation && known.leaving && !profile.leaving
  if (isLate || incarnation === state.settings.incarnation) return state
  const kept = [...state.peers].filter(
    ([other, peer]) =>
      (address === undefined || peer.profile.address !== address) &&
      (state.now - peer.heardAt < FORGET_MS || isMember(state.view, other)),
  )
  return {
    ...state,
    peers: new Map(kept.slice(-MAX_ADDRESSES)).set(id, { profile, heardAt: state.now }),
  }
}

export function noteResult(
  state: ReplicaState,
  address: string,
  { profile, failure }: { readonly profile?: Profile; readonly failure?: string },
): ReplicaState {
  const probe = state.probes.get(address)
  if (probe === undefined) return state
  const isFound = probe.isListed || probe.found?.incarnation === profile?.incarnation
  const found = isFound ? profile : undefined
  const took = state.now - probe.sentAt
  const ended: Probe = { ...probe, isOpen: false, id: profile?.id, found, failure, took }
  return { ...state, probes: new Map(state.probes).set(address, ended) }
}

/** A replica that listens on all interfaces is where its own probe reaches it. Until then it guesses. */
export function noteOwnAddress(state: ReplicaState, probed: string, reply: Reply): ReplicaState {
  const { settings, address, probes, lookup, saved } = state
  if (settings.address !== undefined) return state
  if (reply.profile.incarnation !== settings.incarnation || lookup?.listed.has(probed) !== true)
    return address === undefined ? { ...state, address: reply.localAddress } : state
  const isProven =
    address !== undefined && lookup.listed.has(address) && probes.get(address)?.id === saved.id
  return isProven ? state : { ...state, address: probed }
}

/** Probes each address in turn, and all of them when this replica has news. */
export function planProbes(state: ReplicaState, isWaiting: boolean): ReplicaState {
  const { now, probes, news } = state
  const targets = state.settings.isAlone ? [] : targetsOf(state)
  const periodOf = (probe: Probe): Millis =>
    isWaiting ? waitingPeriodFor(targets.length, probe) : periodFor(targets.length, false)
  const due = targets.filter((address) => {
    const probe = probes.get(address)
    return (
      probe === undefined ||
      (!probe.isOpen && (probe.news !== news || now - probe.sentAt >= periodOf(probe)))
    )
  })
  if (due.length === 0) return state
  const next = new Map(
    [...probes].filter(([address, { isOpen }]) => isOpen || targets.includes(address)),
  )
  for (const address of due) {
    const isListed = isInLatestLookup(state, address)
    next.set(address, { ...probes.get(address), sentAt: now, news, isOpen: true, isListed })
  }
  return { ...state, probes: next, due }
}

/** A lookup may lack the leader, or be down. */
function targetsOf(state: ReplicaState): string[] {
  const known = new Set<string | undefined>(Object.values(state.view.members.addresses))
  for (const { address, leaderAddress } of running(state)) known.add(address).add(leaderAddress)
  const addresses = [...known].filter((address) => address !== undefined).map(peerAddress)
  return [...new Set([...addresses, ...listedAddresses(state)])].slice(0, MAX_ADDRESSES)
}
