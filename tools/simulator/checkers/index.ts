import { preVoteRequired } from './raft/preVoteRequired.ts'
import { boundedStaleness } from './clients/boundedStaleness.ts'
import { operationsComplete } from './clients/operationsComplete.ts'
import { committedNeverChanges } from './raft/committedNeverChanges.ts'
import { conditionalMemberChange } from './members/conditionalMemberChange.ts'
import { readIndexSafety } from './raft/readIndexSafety.ts'
import { convergence } from './clients/convergence.ts'
import { checkQuorum } from './raft/checkQuorum.ts'
import { durableCommit } from './raft/durableCommit.ts'
import { graceKept } from './raft/graceKept.ts'
import { electionSafety } from './raft/electionSafety.ts'
import { exactlyOnce } from './clients/exactlyOnce.ts'
import { leaderAppendOnly } from './raft/leaderAppendOnly.ts'
import { leaderCompleteness } from './raft/leaderCompleteness.ts'
import { linearizableHistory } from './clients/linearizableHistory.ts'
import { logMatching } from './raft/logMatching.ts'
import { electedByMajority } from './raft/electedByMajority.ts'
import { latestConfigurationUsed } from './members/latestConfigurationUsed.ts'
import { overlappingMajorities } from './members/overlappingMajorities.ts'
import { monotonicIndexes } from './raft/monotonicIndexes.ts'
import { nonVotersNeverCampaign } from './members/nonVotersNeverCampaign.ts'
import type { CheckerFactory } from './observation.ts'
import { oneCluster } from './members/oneCluster.ts'
import { orderedStreams } from './clients/orderedStreams.ts'
import { randomizedTimeouts } from './raft/randomizedTimeouts.ts'
import { durableBeforeSend } from './raft/durableBeforeSend.ts'
import { snapshotBytesMatch } from './snapshots/snapshotBytesMatch.ts'
import { snapshotsCoverCommitted } from './snapshots/snapshotsCoverCommitted.ts'
import { diskStallStepDown } from './raft/diskStallStepDown.ts'
import { stateMachineSafety } from './raft/stateMachineSafety.ts'
import { snapshotMatchesReplay } from './snapshots/snapshotMatchesReplay.ts'
import { voteOnce } from './raft/voteOnce.ts'
import { witnessRules } from './members/witnessRules.ts'

export type { CheckerFactory } from './observation.ts'

/** Checkers that need only the clients' view, and the identity of the cluster. */
export const outsiders: readonly CheckerFactory[] = [
  oneCluster,
  operationsComplete,
  orderedStreams,
  linearizableHistory,
]

/** All checkers. Each checks one rule over a whole run, and its work grows only with what is new. */
export const checkers: readonly CheckerFactory[] = [
  // Figure 3 of the paper
  electionSafety,
  leaderAppendOnly,
  logMatching,
  leaderCompleteness,
  stateMachineSafety,
  // What Figure 3 depends on
  voteOnce,
  electedByMajority,
  preVoteRequired,
  durableBeforeSend,
  durableCommit,
  committedNeverChanges,
  monotonicIndexes,
  // Identity of the cluster
  oneCluster,
  // Snapshots (§7)
  snapshotsCoverCommitted,
  snapshotBytesMatch,
  snapshotMatchesReplay,
  // Membership (§6)
  latestConfigurationUsed,
  overlappingMajorities,
  nonVotersNeverCampaign,
  conditionalMemberChange,
  witnessRules,
  // Leaders and reads
  checkQuorum,
  diskStallStepDown,
  readIndexSafety,
  boundedStaleness,
  randomizedTimeouts,
  graceKept,
  // What clients see
  operationsComplete,
  exactlyOnce,
  orderedStreams,
  linearizableHistory,
  convergence,
]
