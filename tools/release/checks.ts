/** Something that must pass before a release: a command, or spec files, which resume one by one. */
export type Check =
  | { readonly name: string; readonly command: string }
  | { readonly name: string; readonly specs: readonly string[] }

export const FOLDER = 'data/release'

/** A spec of the release tier belongs to the first group that matches. */
const GROUPS = Object.entries({
  'stream-sweep': /^spec\/sweep\/.*\.release\.spec\.ts$/,
  'deploy-sweep': /^spec\/deploys\/.*\.release\.spec\.ts$/,
  'own-specs': /^spec\/release\/ownSpecs\.alone\.spec\.ts$/,
  alone: /^spec\/release\/.*\.alone\.spec\.ts$/,
  installs: /^spec\/release\/.*\.spec\.ts$/,
  processes: /\.release\.spec\.ts$/,
})

const groupOf = (file: string) => GROUPS.find(([, pattern]) => pattern.test(file))?.[0]

/** Covers `.ci/run` and `npm run test:release`, and runs what they share only once. */
export function checksOf(commit: string, files: readonly string[]): Check[] {
  // Each commit gets new seeds, and a repeated run gets the same ones.
  const from = parseInt(commit.slice(0, 7), 16)
  return [
    { name: 'ci', command: 'bash .ci/run' },
    { name: 'package', command: 'npm run check:package' },
    {
      name: 'variants',
      command: 'npx vitest run --project slow --project apart --tagsFilter=release',
    },
    ...GROUPS.map(([name]) => ({ name, specs: files.filter((file) => groupOf(file) === name) })),
    { name: 'seeds', command: `npm run sim -- --seeds 1000 --from ${from}` },
    { name: 'protocol-seeds', command: `npm run sim -- --protocol --seeds 100 --from ${from}` },
    ...[1, 2, 3, 4, 5, 6, 7, 8].map((shard) => ({
      name: `mutants-${shard}`,
      command: `npm run mutants -- --shard ${shard}/8`,
    })),
    { name: 'deploys', command: 'npm run deploys' },
    { name: 'disk-sweep', command: `npm run disks -- --results ${FOLDER}/disks-${commit}.jsonl` },
  ]
}
