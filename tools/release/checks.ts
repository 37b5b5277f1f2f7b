import type { Check, Command } from './check.ts'
import { isSpec } from './reach.ts'

/** A spec belongs to the first group that matches. The others have their variants run. */
const GROUPS = Object.entries({
  'stream-sweep': /^spec\/sweep\/.*\.release\.spec\.ts$/,
  'deploy-sweep': /^spec\/deploys\/.*\.release\.spec\.ts$/,
  alone: /^spec\/release\/.*\.alone\.spec\.ts$/,
  installs: /^spec\/release\//,
  processes: /\.release\.spec\.ts$/,
})

const MUTANT_SHARDS = 8

const groupOf = (file: string) => GROUPS.find(([, pattern]) => pattern.test(file))?.[0]

const tool = (name: string, command: string): Command => ({
  name,
  command,
  inputs: (it) => it.productAndTools(),
})

/** The one definition of a release, for `check:release` and for the workflows. */
export function checksOf(paths: readonly string[], seed: number): Check[] {
  const specsOf = (group?: string) => paths.filter((it) => isSpec(it) && groupOf(it) === group)
  return [
    { name: 'workflows', command: 'actionlint', inputs: (it) => it.outsideOfSpecs() },
    { name: 'package', command: 'npm run check:package', inputs: (it) => it.outsideOfSpecs() },
    {
      name: 'sizes',
      command: 'npx tsx tools/bench/sizes.ts',
      inputs: (it) => it.reachedFrom('tools/bench/sizes.ts'),
      isReport: true,
    },
    { name: 'ci', command: 'bash .ci/run', inputs: (it) => it.everything() },
    { name: 'stage2', command: `SEED=${seed} bash .ci/stage2`, inputs: (it) => it.everything() },
    { name: 'variants', specs: specsOf(undefined), tag: 'release' },
    ...GROUPS.map(([name]) => ({ name, specs: specsOf(name) })),
    tool('seeds', `npm run sim -- --seeds 1000 --from ${seed}`),
    tool('protocol-seeds', `npm run sim -- --protocol --seeds 1000 --from ${seed}`),
    tool('application-seeds', `npm run sim -- --application --seeds 1000 --from ${seed}`),
    tool('replica-seeds', `npm run sim:replicas -- --seeds 200 --from ${seed}`),
    ...Array.from({ length: MUTANT_SHARDS }, (_, i): Command => ({
      name: `mutants-${i + 1}`,
      command: `npm run mutants -- --shard ${i + 1}/${MUTANT_SHARDS}`,
      inputs: (it) => it.reachedFrom('tools/mutants/index.ts'),
    })),
    tool('deploys', 'npm run deploys'),
    tool('disks', `npm run disks -- --seed ${seed} --results "$PROGRESS"`),
  ]
}
