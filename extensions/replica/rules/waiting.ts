import { peerAddress } from '../addresses.ts'
import { describeSettings, listedOthers, obstacleOf, type Obstacle } from './bootstrap.ts'
import { CHECK, doubtOf, list, lookupDoubt, silenceDoubt, type Doubt } from './doubts.ts'
import { awaitsRestart, goneVoters } from './healing.ts'
import { identities, latestLead, lostQuorum } from './lifecycle.ts'
import { leaderlessFor, type ReplicaState } from './state.ts'
import { running } from './survey.ts'
import { hasVote, isMember } from './view.ts'

/** What a replica waits for. It may serve calls meanwhile: see `isReady$`. */
export interface Waiting {
  /** A stable name. docs/reference/replicas.md explains each. */
  readonly code:
    | 'bootstrapping'
    | 'catching-up'
    | 'duplicate-id'
    | 'joining'
    | 'leaving'
    | 'lookup-failed'
    | 'no-cluster'
    | 'no-leader'
    | 'no-quorum'
    | 'no-standby'
    | 'reserved'
    | 'settings-differ'
    | 'silent-address'
    | 'too-few-replicas'
    | 'two-clusters'
    | 'unsteady-voters'
  readonly message: string
  /** What an operator can do. */
  readonly remedy: string
}

/** Elections and restarts take less, and nobody should read of `recover` during one. */
export const QUORUM_MS = 5_000

const NOTHING = 'This ends by itself'
const FIRST_START =
  "`bootstrap: { until: 'TIME' }`, with a fixed time about an hour ahead, written like 2026-05-04T15:00Z"
const CHECK_DISKS = 'Check that each replica has its own `directory`, with its volume mounted'

const waiting = (code: Waiting['code'], message: string, remedy: string): Waiting => ({
  code,
  message,
  remedy,
})

/** For a remedy that can lose data. While a harmless cause is in sight, it gives the remedy of that cause instead. */
function lastResort(
  state: ReplicaState,
  code: Waiting['code'],
  message: string,
  remedy: string,
): Waiting {
  const doubt = doubtOf(state, state.view.members.voters.length || state.settings.voters)
  if (doubt === undefined) return waiting(code, message, remedy)
  const named = state.lookup?.failure === undefined ? code : 'lookup-failed'
  return waiting(named, `${message}; ${doubt.cause}`, doubt.remedy)
}

function lookupFailed(state: ReplicaState): Waiting {
  const { cause, remedy } = lookupDoubt(state)!
  return waiting('lookup-failed', cause, remedy)
}

const suffixOf = (doubt: Doubt | undefined): string =>
  doubt === undefined ? '' : `; ${doubt.cause}`

/** What may keep other replicas away, as the end of a message. */
const seen = (state: ReplicaState): string => suffixOf(lookupDoubt(state) ?? silenceDoubt(state))

export function waitingOf(state: ReplicaState): Waiting | undefined {
  const conflict = conflictOf(state)
  if (conflict !== undefined) return conflict
  if (state.settings.isSameHost && state.view.leader === undefined) return forProcesses(state)
  if (!state.saved.knowsCluster) return forBootstrap(state)
  return state.view.leader === undefined ? forLeader(state) : forMembers(state)
}

function conflictOf(state: ReplicaState): Waiting | undefined {
  const { saved, view } = state
  const others = running(state)
  const found = identities(state)
  if (found.length > 1) {
    const all = [{ id: saved.id, identity: view.identity, address: state.address }, ...others]
    const clusters = found.sort().map((identity) => {
      const names = all
        .filter((it) => it.identity === identity)
        .map(({ id, address }) => (address ? `${id} at ${peerAddress(address)}` : id))
      return `${identity.slice(0, 8)} (${list(names.sort())})`
    })
    return waiting(
      'two-clusters',
      `\`discover\` leads to different clusters, and new replicas join none: ${list(clusters)}`,
      'Check that `discover` lists no replica of another deployment: this ends by itself once it does not. If all are of this deployment, see docs/guide/replicas.md#two-clusters',
    )
  }
  const twin = others.find(({ id }) => id === saved.id)
  return (
    twin &&
    waiting(
      'duplicate-id',
      `the replica at ${twin.address ?? 'another address'} has the id ${saved.id} too`,
      'Stop the replica whose directory is a copy. Keep that directory, and start the replica on a new one',
    )
  )
}

function forBootstrap(state: ReplicaState): Waiting {
  const { saved, lookup } = state
  const present = [saved, ...running(state)].map(({ id }) => id)
  const stuck = [saved, ...listedOthers(state)].find(
    ({ reservation }) => reservation && !present.includes(reservation.initiator),
  )
  if (stuck?.reservation !== undefined) {
    const { initiator } = stuck.reservation
    return lastResort(
      state,
      'reserved',
      `${stuck.id} has agreed to bootstrap a cluster with ${initiator}, which does not answer`,
      `Start ${initiator}. Only if its disk is lost for good and no cluster exists, stop all replicas, and empty their directories`,
    )
  }
  if (lookup?.failure !== undefined) return lookupFailed(state)
  const obstacle = obstacleOf(state)
  if (obstacle !== undefined) return forObstacle(state, obstacle)
  return waiting(
    'bootstrapping',
    'the replicas are agreeing on a new cluster',
    'If that lasts, check that `discover` works on each replica, and lists all',
  )
}

function forbidden(state: ReplicaState): Waiting {
  const { bootstrapUntil } = state.settings
  const cause =
    bootstrapUntil === undefined
      ? '`bootstrap` is false'
      : `\`bootstrap.until\` (${bootstrapUntil}) allows no new one`
  return lastResort(
    state,
    'no-cluster',
    `no replica of a cluster answers, and ${cause}`,
    `Start a replica that has the data. ${CHECK_DISKS}. Only if the data is lost for good, restore a backup. If there never was any, restart all replicas with ${FIRST_START}`,
  )
}

function forObstacle(state: ReplicaState, obstacle: Obstacle): Waiting {
  switch (obstacle.type) {
    case 'forbidden':
      return forbidden(state)
    case 'silent':
      return waiting(
        'silent-address',
        `a new cluster needs every listed replica, because any may have data${seen(state)}`,
        CHECK,
      )
    case 'differs': {
      const { id, address = id, settings } = obstacle.profile
      return waiting(
        'settings-differ',
        `${address} has "${settings}", and this replica "${describeSettings(state.settings)}"`,
        'Give all replicas the same options',
      )
    }
    case 'few':
      return waiting(
        'too-few-replicas',
        `a new cluster needs ${obstacle.needed} replicas, and \`discover\` lists ${obstacle.found}${seen(state)}`,
        'Start the replicas in parallel. The name must list the address of each, also before it is ready',
      )
  }
}

function forLeader(state: ReplicaState): Waiting {
  const isLong = leaderlessFor(state) >= QUORUM_MS
  const { voters } = state.view.members
  if (
    state.settings.isAlone &&
    (voters.length > 0 ? voters : state.saved.initialMembers?.voters)?.join() === state.saved.id
  )
    return waiting(
      'no-leader',
      'this replica has not elected itself yet',
      'If that lasts, check the disk',
    )
  if (state.settings.isAlone && isLong)
    return waiting(
      'no-leader',
      'this directory belongs to a cluster of several replicas',
      'Set `discover`, or `sameHost: true` if processes of this host shared it',
    )
  if (state.view.identity === undefined && state.lookup?.failure !== undefined)
    return lookupFailed(state)
  const others = running(state)
  if (others.some(({ lead, leaderAddress }) => lead ?? leaderAddress))
    return waiting(
      'joining',
      `the leader has not reached this replica at ${state.address ?? 'any address'} yet${seen(state)}`,
      'If that lasts, check that the others can connect there, or set `advertise`. The leader must run as a replica too',
    )
  const lost = isLong ? lostQuorum(state) : undefined
  if (lost !== undefined)
    return lastResort(
      state,
      'no-quorum',
      `the cluster has no quorum without the voters ${list(lost.missing)}, which do not answer`,
      `Start them with their disks. ${CHECK_DISKS}. Only if those disks are lost for good, restore a backup, or run \`rxraft recover\` on ${lost.best} alone, which has the most complete log`,
    )
  if (!isLong)
    return waiting(
      'no-leader',
      `the cluster has no leader${seen(state)}`,
      'If that lasts, check that all replicas run',
    )
  // The initial members have no log until their first election.
  const isBeginning = [state.saved, ...others].some(({ initialMembers }) => initialMembers)
  if (!isBeginning && [state.view, ...others].every(({ last }) => last.index === 0))
    return lastResort(
      state,
      'no-cluster',
      'this replica has heard of a cluster, but no replica with its data answers',
      `Start those replicas. ${CHECK_DISKS}. Only if their disks are lost for good, restore a backup, or stop all replicas and empty their directories`,
    )
  return waiting('no-leader', `the cluster has no leader${seen(state)}`, CHECK)
}

/** Without a leader on one host. Lookups, addresses and secrets are nothing that a user could correct there. */
function forProcesses(state: ReplicaState): Waiting {
  if (leaderlessFor(state) < QUORUM_MS)
    return waiting('no-leader', 'the cluster has no leader', 'If that lasts, check the disk')
  if (state.shortfall === undefined)
    return waiting(
      'no-leader',
      'enough processes run, but this one reaches no leader',
      'If that lasts, check that the host is not overloaded, that no process hangs, and that all processes on this directory have `sameHost: true` and share a network',
    )
  const { lacking, free, running } = state.shortfall
  if (free.length < lacking)
    return waiting(
      'no-quorum',
      'the cluster has no quorum, because the places of most voters are deleted or empty',
      `Put their files back. Only if those are lost for good, restore a backup, or go on with ${lostQuorum(state)?.best ?? state.saved.id}, which has the most complete log of the running processes: see docs/reference/replicas.md#lost-places`,
    )
  return waiting(
    'no-quorum',
    `too few processes have returned: the cluster has no quorum while ${list(free)} ${free.length === 1 ? 'has' : 'have'} none`,
    `Start ${lacking} more, as \`pm2 scale APP ${running + lacking}\` does. Once all are ready, you can scale down again`,
  )
}

function forMembers(state: ReplicaState): Waiting | undefined {
  const { view, saved } = state
  const { voters, wantedVoters = 0 } = view.members
  if (state.leaving !== undefined && hasVote(view, saved.id))
    return state.leaving.needsSuccessor && !state.settings.isAlone
      ? waiting(
          'leaving',
          'this replica waits for a standby to take its vote',
          'Start another replica',
        )
      : waiting('leaving', 'this replica finishes its work, and then stops', NOTHING)
  if (!view.isCaughtUp || !isMember(view, saved.id))
    return waiting(
      'catching-up',
      "this replica does not have the cluster's state yet",
      'If that lasts, look for warnings in its log',
    )
  if (!view.isReady)
    return waiting(
      'catching-up',
      'this replica cannot write: its disk is full or hangs, it lacks file descriptors, or a repair is under way',
      'Its log says which. Free space, check the disk, raise `ulimit -n`, or wait for the repair to end',
    )
  if (saved.isNewcomer) {
    const { unsteady = [] } = latestLead(state) ?? {}
    const names = unsteady.length === 0 ? '' : `: it waits for ${list(unsteady)}${seen(state)}`
    return waiting(
      'unsteady-voters',
      `a new replica is ready once every voter answers and none is leaving${names}`,
      'If that lasts, start those voters, or one more replica for each',
    )
  }
  if (state.settings.isSameHost) return undefined
  const gone = goneVoters(state)
  if (awaitsRestart(state))
    return waiting(
      'no-standby',
      `the cluster goes on after the shutdown of ${list(gone)}${suffixOf(lookupDoubt(state))}`,
      'That is normal in a restart. Otherwise start one more replica for each',
    )
  if (gone.length > 0)
    return waiting(
      'no-standby',
      `the cluster goes on without the vote of the silent ${list(gone)}${seen(state)}`,
      'Start the silent voters, or one more replica for each',
    )
  if (voters.length >= wantedVoters || state.settings.isAlone) return undefined
  return waiting(
    'no-standby',
    `the cluster has ${voters.length} of ${wantedVoters} voters${seen(state)}`,
    'Start more replicas, or call resize()',
  )
}
