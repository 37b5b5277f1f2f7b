import type { Mutant } from './mutant.ts'

/** The stages of CI up to this one: `.ci/run`, or also `.ci/stage2`. */
export type Stage = 1 | 2

const FIRST = ['--project=quick', '--project=slow', '--project=apart']

const SELECTIONS: Record<Stage, readonly string[]> = {
  1: [...FIRST, '--tagsFilter=not long and not release'],
  2: [...FIRST, '--project=tools', '--tagsFilter=not release'],
}

const OF_CLUSTERS = [
  'spec/lib/protocol/',
  'spec/operators/',
  'spec/bugs/',
  'spec/node/',
  'spec/extensions/testing/simulation/',
  'spec/tools/sim/',
]

/** A whole stage for each defect would take days, so only the specs near it run. */
function specsNear({ setting = {} }: Mutant): readonly string[] {
  if (setting.spec !== undefined) return [setting.spec]
  if (setting.replicas !== undefined) return ['spec/extensions/replica/']
  return setting.indexes ? ['spec/lib/table/'] : OF_CLUSTERS
}

/** The arguments of Vitest for the tests of a stage that are near a defect. */
export const testsOf = (stage: Stage, mutant: Mutant): readonly string[] => [
  ...specsNear(mutant),
  ...SELECTIONS[stage],
  '--maxWorkers=1',
]
