import type { Mutant, Setting } from './mutant.ts'
import { twoLeaders } from './settings.ts'

const file = 'lib/protocol/additions/shortcuts/earlyCommits.ts'

/** Few callers, so that followers are often idle. */
const quiet: Setting = {
  nodes: 3,
  seconds: 5,
  engine: { shortcuts: true, forward: true },
  workload: { clients: 4, think: 30, keys: 1 },
}

/** The explorer tries every order of events, so these defects need no lucky seed. */
const explored: Setting = { spec: 'spec/tools/explore/shortcuts.spec.ts' }

const defects: readonly Omit<Mutant, 'known'>[] = [
  {
    name: 'commit-announced-beyond-the-match',
    defect: 'A leader announces a commit that the follower has not acknowledged.',
    file: 'lib/protocol/leader.ts',
    find: 'follower.inflight.length > 0 || !lacksCommit(state, follower)) return sent\n    const message = heartbeatFor(state, follower, NO_ROUND)',
    replace:
      'follower.id === state.config.id || follower.sentCommit >= state.commitIndex) return sent\n    const message = heartbeatFor(state, { ...follower, match: Infinity }, NO_ROUND)',
    setting: quiet,
  },
  {
    name: 'read-confirmed-by-two-of-five',
    defect: "A follower's request confirms its read, though it and the leader are no quorum.",
    file: 'lib/protocol/reads.ts',
    find: ' && isQuorumWith(turn.state, from)',
    replace: '',
    setting: { ...twoLeaders, nodes: 5, engine: { ...twoLeaders.engine, shortcuts: true } },
  },
  {
    name: 'two-of-five-are-a-quorum',
    defect: 'A follower and its leader count as a quorum among five.',
    file,
    find: '(id) => id === other || id === config.id',
    replace: '(id) => id === other || id === config.id || members.voters.length === 5',
    setting: { ...quiet, nodes: 5 },
  },
  {
    name: 'two-of-four-are-a-quorum',
    defect: 'A follower and its leader count as a quorum among four.',
    file,
    find: '(id) => id === other || id === config.id',
    replace: '(id) => id === other || id === config.id || members.voters.length === 4',
    setting: explored,
  },
  {
    name: 'early-commit-of-a-missing-entry',
    defect: "A follower commits what the leader's disk has, though the entry has not arrived.",
    file,
    find: ' && termAt(log, role.leaderMatch!) === term',
    replace: '',
    setting: explored,
  },
  {
    name: 'early-commit-before-the-own-disk',
    defect: "A follower commits once the leader's disk has an entry, whatever its own has.",
    file,
    find: 'isOnDisk = pendingSaves.length === 0 && turn.writes.length === 0',
    replace: 'isOnDisk = true',
    setting: quiet,
  },
  {
    name: 'early-commit-before-the-leaders-disk',
    defect: 'A leader acknowledges entries to followers before its disk has them.',
    file,
    find: ' || progressOf(leader, config.id)?.match !== match',
    replace: '',
    setting: quiet,
  },
  {
    name: 'read-misses-an-early-commit',
    defect: 'A leader reads at its commit index, though a follower has committed more.',
    file: 'lib/protocol/reads.ts',
    find: ', leader.sharedMatch)',
    replace: ')',
    setting: { ...quiet, seconds: 10, faults: { kinds: ['delay', 'lose', 'reorder'], every: 100 } },
  },
  {
    name: 'read-released-while-a-follower-is-ahead',
    defect: 'A leader releases a read, though no follower has said that it is not ahead.',
    file: 'lib/protocol/reads.ts',
    find: 'isNobodyAhead(role, read, commitIndex)',
    replace: 'true',
    setting: explored,
  },
]

/** Defects in what the option `shortcuts` switches on. */
export const shortcuts: readonly Mutant[] = defects.map((defect) => ({ ...defect, known: [] }))
