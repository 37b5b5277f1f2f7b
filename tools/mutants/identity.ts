import type { Mutant } from './mutant.ts'
import { calm, foundings, intruders, waverers } from './settings.ts'

const file = 'lib/protocol/additions/cluster/identity.ts'

/** Defects in what tells a cluster from others: the rules at the head of the file. */
export const identity: readonly Mutant[] = [
  {
    name: 'commands-before-identity',
    known: ['F23'],
    defect: 'The first leader of a cluster takes commands before the identity is confirmed.',
    file,
    find: 'cluster.namingIndex === 1 && !cluster.identityOnDisk.isConfirmed',
    replace: 'cluster.namingIndex === -1 && !cluster.identityOnDisk.isConfirmed',
    setting: foundings,
  },
  {
    name: 'identity-not-awaited-on-disk',
    known: ['F23'],
    defect: 'The first leader takes commands before its disk has the confirmed identity.',
    file,
    find: `export const isBootstrapping = ({ cluster }: State): boolean =>
  cluster.namingIndex === 1 && !cluster.identityOnDisk.isConfirmed`,
    replace: `export const isBootstrapping = ({ cluster }: State): boolean =>
  cluster.namingIndex === 1 && !cluster.identity.isConfirmed`,
    setting: foundings,
  },
  {
    name: 'strangers-heard',
    known: ['F23'],
    defect: 'A server takes what servers of another cluster send.',
    file,
    find: 'if (own.isConfirmed) return admitOther(turn, from, identity, message)',
    replace: "if (own.isConfirmed) return [turn, 'all']",
    setting: intruders,
  },
  {
    name: 'votes-for-strangers',
    known: ['F23'],
    defect: 'A server votes for a candidate that has no confirmed identity.',
    file,
    find: "[turn, mayRaiseTerm ? 'term' : 'nothing']",
    replace: "[turn, mayRaiseTerm ? 'all' : 'nothing']",
    setting: waverers,
  },
  {
    name: 'two-logs-mixed',
    known: ['F23'],
    defect: 'A server keeps its own first entry when its leader belongs to another cluster.',
    file,
    find: "if (isUnconfirmedCluster(state)) return [dropLog(turn), 'term']",
    replace: '',
    setting: { ...waverers, seconds: 1, faults: calm, workload: { clients: 1 } },
  },
  {
    name: 'members-by-option',
    known: ['F23'],
    defect: 'The option `members` counts although the log names the members.',
    file: 'lib/protocol/restart.ts',
    find: 'initialMembersIn(batches) ??',
    replace: '',
    setting: {
      ...waverers,
      seconds: 1,
      faults: { early: 30, every: 1e9 },
      workload: { clients: 0, streams: 1e9 },
    },
  },
]
