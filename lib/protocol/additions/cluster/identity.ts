import { noop, type Batch } from '../../batch.ts'
import { OutsideCluster, UnknownMembers, WrongServer } from '../../errors.ts'
import { append, emptyLog, filterBatches } from '../../log.ts'
import { initialConfiguration, serversOf } from '../../members.ts'
import type { Envelope, Message } from '../../messages.ts'
import { namingEntry, namingIn } from '../../entries/naming.ts'
import { firstLevel } from '../levels/seal.ts'
import {
  leaderOf,
  patchLeader,
  type ClusterState,
  type LeaderState,
  type State,
} from '../../state.ts'
import type { Loaded } from '../../storage.ts'
import { patchTurn, saveIdentity, send, update, write, type Turn } from '../../turn.ts'
import type { Identity, Index, Millis, NodeId } from '../../types.ts'

/**
 * Keeps two clusters apart that have the same name and members. Each cluster has a random identity:
 *
 * 1. The first leader of a new cluster writes an identity and the initial members into entry 1.
 * 2. The identity is confirmed when that entry is committed. The leader saves it, and only then accepts commands. So the
 *    log of an unconfirmed cluster has no commands, and no data is lost when another log replaces it.
 * 3. A follower learns from its leader that the identity is confirmed. From then on it never accepts another one.
 * 4. Each message carries the identity that the sender's disk has.
 * 5. Servers with two different confirmed identities ignore each other.
 * 6. A server with a confirmed identity accepts only votes and a higher term from a server without one, and refuses it
 *    its vote.
 * 7. A server that follows a leader with another identity first drops its own log, if that is unconfirmed.
 * 8. The option `members` counts while the log is empty. After that only the log says who the members are.
 *
 * The log of a cluster of an earlier version has no identity. Its leader draws one, and the others save it. When every
 * member has sent it back, the leader writes it into the log. Until then all servers accept each other.
 */

/** What a server accepts from the sender of a message: everything, only a higher term, or nothing. */
export type Acceptance = 'all' | 'term' | 'nothing'

/** A server without contact to its own cluster stops after the leader of another one has claimed it for so long. */
const OUTSIDE_TIMEOUT: Millis = 1000

/** Decides by the sender's identity what this server accepts from a message (rules 3 and 5 to 7). */
export function admit(turn: Turn, envelope: Envelope): readonly [Turn, Acceptance] {
  const { identity, from, message } = envelope
  const { config, cluster } = turn.state
  // Servers of earlier versions send no identity.
  if (identity === undefined || config.identitySeed === undefined) return [turn, 'all']
  const own = cluster.identity
  if (own.isConfirmed && identity.id === own.id) return [endOutside(turn), 'all']
  if (own.isConfirmed) return admitOther(turn, from, identity, message)
  if (!isFromLeader(message)) return [countIdentified(turn, from, identity), 'all']
  return admitLeader(turn, from, identity, message)
}

/** A server with a confirmed identity receives a message from a server that has another one, or none. */
function admitOther(
  turn: Turn,
  from: NodeId,
  identity: Identity,
  message: Message,
): readonly [Turn, Acceptance] {
  if (identity.isConfirmed) return [noteOtherCluster(turn, from, identity, message), 'nothing']
  if (message.type === 'vote') return [turn, 'all']
  // A leader may be unable to reach a server with a higher term. It learns the term from the server's reply.
  const mayRaiseTerm = message.type === 'requestVote' || message.type === 'heartbeatReply'
  return [turn, mayRaiseTerm ? 'term' : 'nothing']
}

/** A server without a confirmed identity receives a leader's message. */
function admitLeader(
  turn: Turn,
  from: NodeId,
  identity: Identity,
  message: Message,
): readonly [Turn, Acceptance] {
  const { state } = turn
  const { id } = state.cluster.identity
  const leader = message.term === state.term ? leaderOf(state) : undefined
  // Two clusters may each have a leader in this term.
  if (leader !== undefined && leader !== from && id !== identity.id) return [turn, 'nothing']
  if (identity.id === undefined) return [turn, 'all']
  if (identity.id === id) return [identity.isConfirmed ? confirm(turn) : turn, 'all']
  const hasLog = state.log.lastIndex > 0
  if (identity.isConfirmed && hasLog && !isUnconfirmedCluster(state)) {
    return [noteOtherCluster(turn, from, identity, message), 'nothing']
  }
  // A leader in an old term first learns the present term. This server then follows its next message.
  if (message.term < state.term) return [turn, 'all']
  // An earlier message of this turn may have committed the identity, which only the end of the turn confirms.
  if (isUnconfirmedCluster(state) && state.commitIndex > 0) return [turn, 'nothing']
  if (isUnconfirmedCluster(state)) return [dropLog(turn), 'term']
  if (!hasLog) {
    // The dropped log is still on disk, and so is its identity.
    if (state.cluster.identityOnDisk.id !== undefined) return [turn, 'nothing']
    return [identity.isConfirmed ? joinCluster(turn, identity) : turn, 'all']
  }
  return [saveIdentity(turn, identity), 'all']
}

const isFromLeader = ({ type }: Message): boolean =>
  type === 'append' || type === 'heartbeat' || type === 'install'

/** Does the log begin with an unconfirmed identity? Then it has no commands. */
const isUnconfirmedCluster = ({ cluster }: State): boolean =>
  cluster.namingIndex === 1 && !cluster.identity.isConfirmed

/** Must commands wait until the identity of a new cluster is confirmed on disk (rule 2)? */
export const isBootstrapping = ({ cluster }: State): boolean =>
  cluster.namingIndex === 1 && !cluster.identityOnDisk.isConfirmed

/**
 * Is a cluster of an earlier version writing its identity into the log? No server may join meanwhile. It would have a part
 * of the log, but not the identity, and so look like a server of another cluster.
 */
export const isNaming = ({ cluster }: State): boolean =>
  cluster.namingIndex > 1 && !cluster.identityOnDisk.isConfirmed

/** Does this server belong to a cluster whose log it lacks? Then it learns the members from a leader. */
export const awaitsLog = ({ cluster, log }: State): boolean =>
  cluster.identity.isConfirmed && log.lastIndex === 0

const confirm = (turn: Turn): Turn =>
  saveIdentity(turn, { id: turn.state.cluster.identity.id, isConfirmed: true })

/** A server that names only itself has not begun this cluster alone, as its disk would say after a restart. */
function joinCluster(turn: Turn, identity: Identity): Turn {
  const { cluster, config } = turn.state
  if (cluster.initialMembers.voters.join() !== config.id) return saveIdentity(turn, identity)
  const joining = update(turn, { cluster: { initialMembers: initialConfiguration([]) } })
  return saveIdentity(joining, identity)
}

/** Drops a log without commands. The leader's log replaces it from entry 1 on (rule 7). */
function dropLog(turn: Turn): Turn {
  const dropped = update(turn, {
    log: emptyLog(),
    configurations: [turn.state.config.members],
    cluster: { namingIndex: 0, identity: { id: undefined, isConfirmed: false } },
  })
  return patchTurn(dropped, { reset: { index: 0, term: 0 }, writes: [] })
}

/** A server of this server's own cluster sent a message. */
const endOutside = (turn: Turn): Turn =>
  turn.state.cluster.outsideSince === undefined
    ? turn
    : update(turn, { cluster: { outsideSince: undefined } })

/** Throws {@link OutsideCluster} if the leader of another cluster has this server as a member, and its own is silent. */
function noteOtherCluster(turn: Turn, from: NodeId, { id }: Identity, message: Message): Turn {
  const { config, cluster } = turn.state
  const { otherClusters, outsideSince = turn.at } = cluster
  const noted =
    otherClusters.get(from) === id
      ? turn
      : update(turn, { cluster: { otherClusters: new Map(otherClusters).set(from, id!) } })
  if (!isFromLeader(message) || leaderOf(turn.state) !== undefined) return noted
  if (turn.at - outsideSince < OUTSIDE_TIMEOUT) return update(noted, { cluster: { outsideSince } })
  throw new OutsideCluster(config.id, cluster.identity.id, from, id!)
}

/** The leader of an unnamed cluster counts the servers that have its identity on disk. */
function countIdentified(turn: Turn, from: NodeId, { id }: Identity): Turn {
  const { role, cluster } = turn.state
  if (role.type !== 'leader' || id === undefined || id !== cluster.identity.id) return turn
  if (role.identified.includes(from)) return turn
  return update(turn, { role: patchLeader(role, { identified: [...role.identified, from] }) })
}

/** The entry with which a leader begins its term. In an empty log it names the cluster (rule 1). */
export function openingEntry(state: State): Batch {
  const { log, term, config, cluster, members, clock: stamp } = state
  const position = { index: log.lastIndex + 1, term }
  if (log.lastIndex > 0 || config.identitySeed === undefined) return noop(position.index, term)
  const identity = cluster.identity.id ?? draw(state)
  const version = config.machineVersion
  return namingEntry(position, { identity, members, version, stamp, seal: firstLevel(state) })
}

/** Stands before the term in the identity of a cluster that has given cursors to `follow` from its first entry on. */
const WITH_CURSORS = 'c08c'

/** Such a cluster cannot have given a plain index to a program of an earlier release. */
export const beganWithCursors = (id: string | undefined): boolean =>
  id?.startsWith(WITH_CURSORS, 24) === true

/** The seed is random, and a server leads at most once in a term: no identity is drawn twice. */
function draw({ config, log, term }: State): string {
  const digits = (term % 2 ** 32).toString(16).padStart(8, '0')
  return config.identitySeed! + (log.lastIndex === 0 ? WITH_CURSORS + digits.slice(4) : digits)
}

/** A new leader draws an identity if its cluster has none. */
export function beginLeading(turn: Turn): Turn {
  const { cluster, config } = turn.state
  if (cluster.identity.id !== undefined || config.identitySeed === undefined) return turn
  return saveIdentity(turn, { id: draw(turn.state), isConfirmed: false })
}

/** Reads the cluster's identity from new entries, which replace all entries after `lastKept`. */
export function readNaming(
  { cluster }: State,
  lastKept: Index,
  batches: readonly Batch[],
): Partial<ClusterState> | undefined {
  if (cluster.identity.isConfirmed) return undefined
  const entry = batches.findLast((batch) => namingIn(batch) !== undefined)
  if (entry === undefined) return cluster.namingIndex > lastKept ? { namingIndex: 0 } : undefined
  const { identity: id, members } = namingIn(entry)!
  const naming = { identity: { id, isConfirmed: false }, namingIndex: entry.index }
  return entry.index === 1 ? { ...naming, initialMembers: members } : naming
}

/** Runs at the end of every turn: confirms the identity when its entry is committed, or writes that entry. */
export function settleIdentity(turn: Turn): Turn {
  const { cluster, commitIndex, role } = turn.state
  const { identity, namingIndex } = cluster
  if (identity.isConfirmed || identity.id === undefined) return turn
  if (namingIndex > 0 && namingIndex <= commitIndex) return confirm(turn)
  return role.type === 'leader' && mayNameCluster(turn.state, role) ? nameCluster(turn) : turn
}

/** Does every member of a cluster of an earlier version have the leader's identity on disk? */
function mayNameCluster(state: State, role: LeaderState): boolean {
  const { cluster, members, commitIndex, config } = state
  return (
    cluster.namingIndex === 0 &&
    cluster.identityOnDisk.id === cluster.identity.id &&
    commitIndex >= role.noopIndex &&
    members.index <= commitIndex &&
    members.outgoing.length === 0 &&
    role.pendingChange === undefined &&
    silentServers(state, role).every((id) => id === config.id)
  )
}

/** Members that have not sent the leader's identity back. */
export const silentServers = ({ members }: State, { identified }: LeaderState): readonly NodeId[] =>
  serversOf(members).filter((id) => !identified.includes(id))

function nameCluster(turn: Turn): Turn {
  const { log, term, cluster, members } = turn.state
  const position = { index: log.lastIndex + 1, term }
  const entry = namingEntry(position, { identity: cluster.identity.id!, members })
  const named = update(turn, {
    log: append(log, [entry]),
    cluster: { namingIndex: entry.index },
  })
  return write(named, [entry])
}

/** A save is on disk. From here on, messages carry the identity that it contained. */
export function announceIdentity(turn: Turn, identity: Identity): Turn {
  const { cluster, config, configurations } = turn.state
  if (cluster.identityOnDisk === identity) return turn
  const announcing = update(turn, { cluster: { identityOnDisk: identity } })
  const isAlone = serversOf(...configurations).every((id) => id === config.id)
  if (!isAlone || !identity.isConfirmed) return announcing
  // The transport learns the identity from messages, and a single server sends none. So it sends one to itself.
  const { term } = turn.state
  return send(announcing, config.id, { type: 'heartbeatReply', term, round: 0 })
}

/**
 * Reads the identity from the disk at the start. Throws {@link WrongServer} if the disk belongs to another server, and
 * {@link UnknownMembers} if the option `members` belongs to another cluster.
 */
export function loadIdentity(turn: Turn, { identity: saved }: Pick<Loaded, 'identity'>): Turn {
  const { config, log } = turn.state
  if (config.identitySeed === undefined) return turn
  if (saved !== undefined && saved.server !== config.id) {
    throw new WrongServer(undefined, saved.server, config.id)
  }
  const { isConfirmed = false, initialMembers = config.members } = saved ?? {}
  // An unconfirmed identity without a log belonged to a log that was dropped.
  const id = isConfirmed || log.lastIndex > 0 ? saved?.id : undefined
  const hasOwner = saved !== undefined
  const loaded = update(turn, {
    cluster: { identity: { id, isConfirmed }, initialMembers },
    disk: { hasOwner },
  })
  const namings = isConfirmed ? [] : filterBatches(log, (batch) => namingIn(batch) !== undefined)
  const naming = readNaming(loaded.state, 0, namings)
  const { identity } = { ...loaded.state.cluster, ...naming }
  const named = update(loaded, { cluster: { ...naming, identityOnDisk: identity } })
  checkMembers(named.state)
  // Names this server as the owner of the disk.
  return hasOwner || log.lastIndex === 0 ? named : saveIdentity(named, identity)
}

/** Assumes that the option `members` is of another cluster if at least half of the servers in it are unknown. */
function checkMembers(state: State): void {
  const { config, configurations, cluster } = state
  // Without a log, only the options of earlier starts say who the members are.
  if (awaitsLog(state) || (!cluster.identity.isConfirmed && cluster.namingIndex !== 1)) return
  const initial = serversOf(cluster.initialMembers)
  // A server that joined, or was recovered from an earlier version, does not know the initial members.
  if (initial.length === 0) return
  const known = serversOf(...configurations, cluster.initialMembers)
  const named = serversOf(config.members)
  const unknown = named.filter((id) => !known.includes(id))
  if (unknown.length === 0 || unknown.length * 2 < named.length) return
  throw new UnknownMembers(
    config.id,
    cluster.identity.id,
    serversOf(configurations.at(-1)!),
    unknown,
  )
}
