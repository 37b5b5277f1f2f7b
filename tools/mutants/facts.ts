import { profiles } from '../sim/profiles.ts'
import type { Mutant } from './mutant.ts'

const COMMON = 'node/machines/common'
const WAYS = `${COMMON}/ways.ts`

const defects: readonly Omit<Mutant, 'known' | 'setting'>[] = [
  {
    name: 'fact-sessions-dropped',
    defect: 'A snapshot forgets the sessions.',
    file: `${COMMON}/travel.ts`,
    find: ', sessions: this.#sessions.sessions',
    replace: '',
  },
  {
    name: 'fact-skipped-dropped',
    defect: 'A snapshot forgets which requests were repetitions.',
    file: WAYS,
    find: 'new SkippedEntries({ base, indexes })',
    replace: 'new SkippedEntries()',
  },
  {
    name: 'fact-failed-dropped',
    defect: 'A snapshot forgets which commands failed.',
    file: WAYS,
    find: 'new FailedEntries(failed)',
    replace: 'new FailedEntries()',
  },
  {
    name: 'fact-version-dropped',
    defect: 'A snapshot forgets the version in force.',
    file: WAYS,
    find: 'loadSealed(saved).version',
    replace: '0',
  },
  {
    name: 'fact-seal-dropped',
    defect: 'A snapshot forgets the level.',
    file: WAYS,
    find: 'loadSealed(saved).seal',
    replace: '0',
  },
  {
    name: 'fact-second-seal-dropped',
    defect: 'A snapshot forgets every level but the first.',
    file: WAYS,
    find: 'loadSealed(saved).seal',
    replace: 'Math.min(1, loadSealed(saved).seal)',
  },
  {
    name: 'fact-switch-dropped',
    defect: 'A snapshot forgets that the version has changed within its log.',
    file: WAYS,
    find: 'load: (_, index) => index',
    replace: 'load: () => 0',
  },
  {
    name: 'fact-stamp-dropped',
    defect: 'A snapshot forgets the time of the log.',
    file: WAYS,
    find: 'load: ({ stamp }) => stamp',
    replace: 'load: () => undefined',
  },
  {
    name: 'fact-consumers-dropped',
    defect: 'A snapshot forgets the positions of consumers.',
    file: WAYS,
    find: 'load: ({ consumers }) => new ConsumerPositions(consumers)',
    replace: 'load: () => new ConsumerPositions()',
  },
  {
    name: 'fact-attempts-dropped',
    defect: 'A snapshot forgets how many leaders a commit has ended.',
    file: `${COMMON}/consumerPositions.ts`,
    find: 'new Map(piece?.attempts)',
    replace: 'new Map()',
  },
  {
    name: 'fact-outbox-dropped',
    defect: 'A snapshot forgets the commits that consumers have yet to handle.',
    file: WAYS,
    find: 'saved.outbox ?? { base: index }',
    replace: '{ base: index }',
  },
  {
    name: 'fact-outcomes-dropped',
    defect: 'A snapshot forgets the failures that servers compare.',
    file: WAYS,
    find: 'outcomes ?? outcomesSince(index)',
    replace: 'NO_OUTCOMES',
  },
  {
    name: 'fact-fingerprints-dropped',
    defect: 'A snapshot forgets the latest fingerprints.',
    file: WAYS,
    find: 'load: ({ fingerprints = [] }) => fingerprints',
    replace: 'load: () => []',
  },
  {
    name: 'fact-changes-dropped',
    defect: 'A database forgets the sum of its changes.',
    file: WAYS,
    find: 'changes ?? { ...NO_CHANGES, since: index }',
    replace: 'NO_CHANGES',
  },
  {
    name: 'fact-findings-dropped',
    defect: 'A restart forgets that the server differs.',
    file: 'lib/protocol/comparison/evidence.ts',
    find: 'loaded.identity?.findings',
    replace: 'undefined',
  },
  {
    name: 'fact-version-not-restored',
    defect: 'A restored cluster begins at version 0.',
    file: WAYS,
    find: 'restore: (_, origin) => sealedIn(origin).version',
    replace: 'restore: () => 0',
  },
  {
    name: 'fact-consumers-not-restored',
    defect: 'A restored cluster has no consumers.',
    file: WAYS,
    find: 'consumers.restored(origin, index)',
    replace: 'new ConsumerPositions()',
  },
  {
    name: 'fact-outbox-not-restored',
    defect: 'A restored cluster lacks the commits that consumers had yet to handle.',
    file: WAYS,
    find: 'outbox.base < origin.index',
    replace: 'false',
  },
  {
    name: 'fact-time-not-restored',
    defect: 'Time goes back after a restore on a host whose clock is behind.',
    file: WAYS,
    find: 'stamp?.[1].now ?? origin.now',
    replace: 'undefined',
  },
]

const { nodes, seconds } = profiles.everything

/** Each drops one of the facts that a node knows beside its state. */
export const facts: readonly Mutant[] = defects.map((defect) => ({
  ...defect,
  known: [],
  setting: { everything: true, nodes, seconds },
}))
