import { availableParallelism } from 'node:os'
import { fileURLToPath } from 'node:url'
import { defineConfig, type TestUserConfig } from 'vitest/config'
import { LIBRARY } from './tools/build/entries.ts'
import { constantImports } from './spec/support/constantImports.ts'
import { LongestFirst } from './spec/support/longestFirst.ts'

const specs = (...names: string[]): string[] => names.map((name) => `spec/${name}.spec.ts`)

/** What `npm test` leaves to `npm run test:all`: real processes, long sweeps, and tests of the program, the docs and the tools. */
const slow = specs(
  '**/*.slow',
  '{architecture,kv/cli,docs,extensions/testing/simulation,tools}/**/*',
  'adapters/client/client.order',
  'adapters/storage/file.lock',
  'adapters/transport/tcp.process',
  'extensions/admin/cluster',
  // The guide's three processes stay, so that `npm test` has a `kill -9`.
  'e2e/!(guideCounter)',
  'e2e/recipes/*',
  'lib/protocol/identity/walks',
  'kv/{backup,coordination,http/largeResponses,members,mistakes,twoClusters,witness}',
  'lib/protocol/schedules',
  'lib/codec/compatibility',
  'operators/engine/routine',
)

/** What changes globals, or measures its own process. Each of these specs gets a new one, which is slow too. All others share what a process has loaded. */
const apart = specs(
  'adapters/client/client.{bounds,webSocket,webSocket.hostile,webSocket.security}',
  'adapters/core',
  'adapters/machine/files',
  'adapters/storage/file.{inspection,platforms}',
  'adapters/transport/{frame,parts,tcp.bounds,tcp.hostile}',
  'extensions/admin/tunnels',
  'tools/rig/ports',
  'node/contracts/restartMemory',
  'kv/cli/{configuration,signals,terminal}',
  'fuzz/{frames,segments}{,.slow}',
  'kv/{access/secured,churn,http/admission,overview/elections,overview/streams}',
  'operators/copies',
  'extensions/replica/workingDirectory',
  // These open so many files that their buffers cause hundreds of full garbage collections, which a small heap makes cheap.
  'adapters/storage/file{,.compaction,.crash,.damage,.full}',
  'fuzz/snapshots',
)

/** What installs other tools, such as Jest, pm2, Deno and Bun, and the long upgrade under load. `.ci/run` leaves these to `npm run test:release`. */
const release = specs('release/**/*')

/** Node.js parses these certificates at each start, which triples its cost. Only npm needs them. */
const certificates = process.env.NODE_EXTRA_CA_CERTS ?? ''

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url))

/** `coverage/test.json` of `npm test`, `coverage/test-all.json` of `npm run test:all`. */
const results = `coverage/${(process.env.npm_lifecycle_event ?? 'test').replace(':', '-')}.json`

const alias = Object.entries(LIBRARY).map(([entry, source]) => ({
  find: new RegExp(entry === 'index' ? '^rxraft$' : `^rxraft/${entry}$`),
  replacement: here(source),
}))

const project = (test: TestUserConfig) => ({
  plugins: [constantImports],
  resolve: { alias },
  test: {
    // Simulated clusters allocate much, so a larger young generation saves them garbage collections.
    execArgv: ['--max-semi-space-size=64'],
    env: { NODE_EXTRA_CA_CERTS: '', REGISTRY_CA_CERTS: certificates },
    setupFiles: ['spec/support/setup.ts'],
    // These limits only end what hangs, so they leave room for a busy machine and a slow disk.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 45_000, interval: 5 } },
    ...test,
  },
})

export default defineConfig({
  test: {
    projects: [
      project({
        name: 'quick',
        include: specs('**/*'),
        exclude: [...apart, ...slow, ...release],
        isolate: false,
      }),
      project({
        name: 'slow',
        include: slow,
        exclude: apart,
        isolate: false,
        testTimeout: 300_000,
      }),
      project({ name: 'apart', include: apart, testTimeout: 300_000 }),
      project({
        name: 'release',
        include: release,
        env: { REGISTRY_CA_CERTS: certificates },
        testTimeout: 600_000,
      }),
    ],
    // Many specs wait for disks, sockets and elections. Each process has its own sixteenth of the ports.
    maxWorkers: Math.min(availableParallelism() + 2, 16),
    coverage: {
      include: ['{lib,operators,node,adapters,extensions,kv}/**/*.ts'],
      exclude: ['{extensions/admin,kv}/ui/**', 'kv/deploy/**'],
      reporter: ['text-summary', 'html', 'lcovonly'],
      // Vitest empties this folder, and the one above has the results of the tests.
      reportsDirectory: 'coverage/report',
    },
    sequence: { sequencer: LongestFirst },
    reporters: process.env.CI ? ['default', ['json', { outputFile: results }]] : ['default'],
  },
})
