import { availableParallelism } from 'node:os'
import { fileURLToPath } from 'node:url'
import { defineConfig, type TestUserConfig } from 'vitest/config'
import { LIBRARY } from './tools/build/entries.ts'
import { constantImports } from './spec/support/constantImports.ts'
import { isSlowHost } from './spec/support/host.ts'
import { LongestFirst } from './spec/support/longestFirst.ts'
import { plantedMutant } from './spec/support/plantedMutant.ts'
import { smallHeaps } from './spec/support/smallHeaps.ts'

const specs = (...names: string[]): string[] => names.map((name) => `spec/${name}.spec.ts`)

// The folder or the name of a spec gives its tier: see CONTRIBUTING.md. A spec that matches nothing here is slow.

/** These folders hold pure functions and operators, so their specs are quick unless the name says otherwise. */
const quick = specs('**/*.quick', '{lib,operators}/**/*')

/** Each of these gets a new process. All others share what a process has loaded. */
const apart = specs('**/*.apart')
const release = specs('**/*.release')

/** The specs of tools run in the second stage, except those of the tools that other specs use, of the product, and of stale mutants. */
const tools = specs(
  'tools/!(rig|mutants)/**/!(rareCases|everything|*.quick|*.slow|*.apart|*.release)',
)

/** These install other tools, such as Jest, pm2, Deno and Bun. */
const installs = specs('release/**/*')

/** These start more processes than a small machine has cores, so their calls would time out beside other specs. */
const alone = specs('release/**/*.alone')

/** Node.js parses these certificates at each start, which triples its cost. Only npm needs them. */
const certificates = process.env.NODE_EXTRA_CA_CERTS ?? ''

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url))

/** `coverage/test.json` of `npm test`, `coverage/test-slow.json` of `npm run test:slow`. */
const results = `coverage/${(process.env.npm_lifecycle_event ?? 'test').replace(':', '-')}.json`

/** Prints failures and the totals, and in a terminal the progress. */
const brief: ['minimal', object] = ['minimal', { summary: true }]

const alias = Object.entries(LIBRARY).map(([entry, source]) => ({
  find: new RegExp(entry === 'index' ? '^rxraft$' : `^rxraft/${entry}$`),
  replacement: here(source),
}))

/** Each process has its own sixteenth of the ports. On a slow host, specs starve each other, which wastes no time. */
const workers = (extra: number) =>
  Math.min((isSlowHost ? 2 : 1) * (availableParallelism() + extra), 16)

const project = (test: TestUserConfig) => ({
  plugins: [plantedMutant, constantImports],
  resolve: { alias },
  test: {
    // Simulated clusters allocate much, so a larger young generation saves them garbage collections.
    execArgv: ['--max-semi-space-size=64'],
    env: { NODE_EXTRA_CA_CERTS: '', REGISTRY_CA_CERTS: certificates },
    tags: [
      {
        name: 'long',
        description: 'A variant that `npm run test:slow` leaves to `npm run test:long`.',
      },
      {
        name: 'search',
        description: 'A spec that `npm run test:long` repeats in full, with new seeds.',
      },
      { name: 'release', description: 'A variant that only `npm run test:release` runs.' },
    ],
    // Without it, each project of each run would compile the sources again.
    experimental: { fsModuleCache: true },
    setupFiles: ['spec/support/setup.ts'],
    // These limits only end what hangs, so they leave room for a busy machine and a slow disk.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 45_000, interval: 5 } },
    // Many specs wait for disks, sockets and elections.
    maxWorkers: workers(1),
    sequence: { groupOrder: 1 },
    ...test,
  },
})

export default defineConfig({
  test: {
    projects: [
      project({
        name: 'quick',
        include: quick,
        exclude: [...specs('**/*.slow'), ...apart, ...release, ...installs],
        isolate: false,
        // These specs hardly wait, and each further process would load the sources again.
        maxWorkers: workers(0),
        sequence: { groupOrder: 0 },
        testTimeout: 120_000,
      }),
      project({
        name: 'slow',
        include: specs('*', '!(lib|operators)/**/*', '**/*.slow'),
        exclude: [...specs('**/*.quick'), ...apart, ...release, ...installs, ...tools],
        isolate: false,
        pool: smallHeaps,
      }),
      project({ name: 'tools', include: tools, isolate: false }),
      project({ name: 'apart', include: apart, exclude: installs }),
      project({ name: 'release', include: release, exclude: installs, isolate: false }),
      project({
        name: 'installs',
        include: installs,
        exclude: alone,
        env: { REGISTRY_CA_CERTS: certificates },
        testTimeout: 600_000,
      }),
      project({
        name: 'alone',
        include: alone,
        env: { REGISTRY_CA_CERTS: certificates },
        maxWorkers: 1,
        sequence: { groupOrder: 2 },
        testTimeout: 600_000,
      }),
    ],
    globalSetup: 'spec/support/host.ts',
    // Many specs provoke warnings on purpose.
    silent: 'passed-only',
    coverage: {
      include: ['{lib,operators,node,adapters,extensions,kv,cli}/**/*.ts'],
      exclude: ['spec/**', '{extensions/admin,kv}/ui/**', 'kv/deploy/**'],
      reporter: ['text-summary', 'html', 'lcovonly'],
      // Vitest empties this folder, and the one above has the results of the tests.
      reportsDirectory: 'coverage/report',
    },
    sequence: { sequencer: LongestFirst },
    reporters: process.env.CI ? [brief, 'json'] : [brief],
    // As an option of the reporter, the file would win over `--outputFile`.
    ...(process.env.CI && { outputFile: results }),
  },
})
