import type { Mutant } from './mutant.ts'

/** The stages of CI up to this one: `.ci/run`, or also `.ci/stage2`. */
export type Stage = 1 | 2

const FIRST = ['--project=quick', '--project=slow', '--project=apart']

const SELECTIONS: Record<Stage, readonly string[]> = {
  1: [...FIRST, '--tagsFilter=not long and not release'],
  2: [...FIRST, '--project=tools', '--tagsFilter=not release'],
}

// Vitest needs only a part of a path. Whole ones would make these specs inputs of the release's mutants, which run none of them.
const OF_CLUSTERS = [
  'lib/protocol/',
  'operators/',
  'bugs/',
  'node/',
  'tools/simulator/',
  'tools/sim/',
]

/** A whole stage for each defect would take days, so only the specs near it run. */
function specsNear({ setting = {} }: Mutant): readonly string[] {
  if (setting.spec !== undefined) return [setting.spec]
  if (setting.replicas !== undefined) return ['extensions/replica/']
  return setting.indexes ? ['lib/table/', 'node/machines/reducer/indexes'] : OF_CLUSTERS
}

/** The arguments of Vitest for the tests of a stage that are near a defect. */
export const testsOf = (stage: Stage, mutant: Mutant): readonly string[] => [
  ...specsNear(mutant),
  ...SELECTIONS[stage],
  '--maxWorkers=1',
]
