import { fileURLToPath } from 'node:url'
import { defineConfig, type TestUserConfig } from 'vitest/config'
import { LIBRARY } from './build/entries.ts'
import { constantImports } from './spec/support/constantImports.ts'

/** What runs in virtual time, without processes, files or globals of its own: those specs share what one has loaded. */
const shared = [
  'adapters/bytes',
  'architecture',
  'bugs',
  'contracts',
  'coordination',
  'identity',
  'kv/{changes,store}',
  'lib',
  'operators',
  'paper',
  'scenarios',
  'testing',
  'tools/{explore,mutants}',
].map((folder) => `spec/${folder}/**/*.spec.ts`)

/** What changes globals, or measures its own process: each of these specs gets a new one. */
const apart = [
  'adapters/client/client.webSocket',
  'adapters/client/client.webSocket.{hostile,security}',
  'adapters/core',
  'admin/tunnels',
  'adapters/machine/files',
  'adapters/storage/file.{inspection,platforms}',
  'adapters/transport/{frame,parts,tcp.bounds}',
  'bench/ports',
  'fuzz/{frames,segments}',
  'cli/{configuration,terminal}',
  'kv/{access/secured,churn,http/admission,overview/elections,overview/streams}',
  'operators/copies',
].map((files) => `spec/${files}.spec.ts`)

/** What takes longer than the rest together, and runs with `npm run test:all`. */
const slow = [
  'adapters/client/client.{bounds,order}.spec.ts',
  'adapters/storage/file.{spec,compaction.spec,crash.spec,damage.spec,full.spec,lock.spec}.ts',
  'adapters/transport/tcp.{hostile,process}.spec.ts',
  'admin/cluster.spec.ts',
  'docs/{cron,readme}.spec.ts',
  'e2e/**/*.spec.ts',
  'fuzz/snapshots.spec.ts',
  'identity/walks.spec.ts',
  'kv/members.spec.ts',
  'lib/schedules.spec.ts',
  'testing/simulation/{runProfile,simulate}.spec.ts',
  'tools/{availability,sim}/**/*.spec.ts',
].map((files) => `spec/${files}`)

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
      project({ name: 'shared', include: shared, exclude: [...apart, ...slow], isolate: false }),
      project({
        name: 'io',
        include: ['spec/**/*.spec.ts'],
        exclude: [...shared, ...apart, ...slow],
        isolate: false,
      }),
      project({ name: 'apart', include: apart }),
      project({ name: 'slow', include: slow, testTimeout: 300_000 }),
    ],
    // Vitest leaves one core idle by default, which is half of a small machine.
    maxWorkers: '100%',
    reporters: process.env.CI ? ['default', ['json', { outputFile: results }]] : ['default'],
  },
})
