import type { Mutant } from './mutant.ts'

/** Defects in how servers compare their states. */
export const fingerprints: readonly Mutant[] = [
  {
    name: 'compared-with-the-latest',
    known: ['F1'],
    defect: "The leader's fingerprint after one entry is compared with that after another.",
    file: 'lib/protocol/comparison/fingerprints.ts',
    find: 'const own = fingerprints.taken.find((taken) => taken.index === index)',
    replace: 'const own = fingerprints.taken.at(-1)',
    setting: { spec: 'spec/lib/protocol/fingerprints.spec.ts' },
  },
  {
    name: 'compared-before-it-is-there',
    known: ['F1'],
    defect: 'What a follower is yet to compare is compared with the next that it has.',
    file: 'lib/protocol/comparison/fingerprints.ts',
    find: 'const own = added.find(({ index }) => index === toCompare?.index)',
    replace: 'const own = added.at(-1)',
    setting: { spec: 'spec/lib/protocol/fingerprints.spec.ts' },
  },
]
