import type { Mutant } from './mutant.ts'
import { oneWitness } from './settings.ts'

/** Defects in servers that vote and keep no commands (thesis §11.7.2). */
export const witnesses: readonly Mutant[] = [
  {
    name: 'witness-ahead-of-all-others',
    known: ['F7', 'F21'],
    defect: 'A witness is sent what no disk of a full voter has yet.',
    file: 'lib/protocol/leader.ts',
    find: 'const last = isToWitness ? heldByFullVoter(turn.state, role) : log.lastIndex',
    replace: 'const last = log.lastIndex',
    setting: oneWitness,
  },
  {
    name: 'witness-ahead-of-all-who-campaign',
    known: ['F7', 'F21'],
    defect: 'A witness is sent what only a new voter has, whose own log still makes it a learner.',
    file: 'lib/protocol/additions/cluster/witnesses.ts',
    find: ' && hasVote(configurationAt(configurations, match), id)',
    replace: '',
    setting: { spec: 'spec/lib/protocol/witnesses.spec.ts' },
  },
  {
    name: 'witness-campaigns',
    known: ['F7'],
    defect: 'A witness campaigns, and leads without a command that it could give to anybody.',
    file: 'lib/protocol/election.ts',
    find: '!isStateless(state) &&',
    replace: '',
    setting: oneWitness,
  },
  {
    name: 'witness-answers',
    known: ['bug 23'],
    defect: 'A witness answers queries from a state that is empty.',
    file: 'node/calls/reads/createQuery.ts',
    find: 'if (isStateless(node.state)) return fail(new NoState(leaderOf(node.state)))',
    replace: '',
    setting: oneWitness,
  },
  {
    name: 'full-server-becomes-a-witness',
    known: ['F32'],
    defect: 'A change makes a witness of a full server, which may yet be elected.',
    file: 'lib/protocol/additions/cluster/witnesses.ts',
    find: "if (isConverted) return 'witness'",
    replace: '',
    setting: { ...oneWitness, nodes: 5 },
  },
]
