import type { Mutant } from './mutant.ts'

const defects: readonly Omit<Mutant, 'known'>[] = [
  {
    name: 'copy-counts-as-witness',
    defect: 'A source and its copy confirm each other.',
    file: 'lib/protocol/comparison/audit.ts',
    find: 'value, source: saved.source }',
    replace: 'value }',
  },
  {
    name: 'copy-serves-unchecked',
    defect: 'A server answers reads from a copy before the comparison.',
    file: 'lib/protocol/comparison/state/audit.ts',
    find: 'saved.isNew === true || saved.damage',
    replace: 'saved.damage',
  },
  {
    name: 'restart-forgets-audit',
    defect: 'A restart forgets an unconfirmed copy, and the time of the daily comparison.',
    file: 'lib/protocol/comparison/evidence.ts',
    find: 'const { audit = comparison.audit.saved } = saved',
    replace: 'const audit = comparison.audit.saved',
  },
  {
    name: 'copy-ends-before-check',
    defect: 'The last chunk of a database leaves before its check has ended.',
    file: 'node/machines/durable/snapshotSource.ts',
    find: 'if (rest > RESERVE_BYTES) return rest - RESERVE_BYTES',
    replace: 'if (rest > 0) return rest',
  },
]

/** Defects in the checks that keep the damage of one database from spreading. */
export const audits: readonly Mutant[] = defects.map((defect) => ({
  ...defect,
  known: [],
  setting: { spec: 'spec/node/comparison/audits.spec.ts' },
}))
