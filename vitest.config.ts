import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'
import { constantImports } from './spec/tools/constantImports.ts'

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
  'tools/{explore,knownBugs,mutants}',
].map((folder) => `spec/${folder}/**/*.spec.ts`)

/** What changes globals, or measures its own process: each of these specs gets a new one. */
const apart = [
  'adapters/client/client.webSocket.{hostile,security}',
  'adapters/core',
  'adapters/machine/files',
  'adapters/storage/file.{inspection,platforms}',
  'adapters/transport/{frame,parts,tcp.bounds}',
  'bench/{handWrittenLoop,ports}',
  'fuzz/{frames,segments}',
  'kv/{access/secured,churn,cli/configuration,http/admission,overview/elections,overview/streams,terminal}',
].map((files) => `spec/${files}.spec.ts`)

/** What takes longer than the rest together, and runs with `npm run test:all`. */
const slow = [
  'adapters/client/client.{bounds,order}.spec.ts',
  'adapters/storage/file.{spec,compaction.spec,crash.spec,damage.spec,full.spec,lock.spec}.ts',
  'adapters/transport/tcp.{hostile,process}.spec.ts',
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

export default defineConfig({
  plugins: [constantImports],
  resolve: {
    alias: [
      { find: /^rxraft$/, replacement: here('operators/engine/index.ts') },
      { find: /^rxraft\/core$/, replacement: here('adapters/core.ts') },
      { find: /^rxraft\/operators$/, replacement: here('operators/index.ts') },
      { find: /^rxraft\/coordination$/, replacement: here('coordination/index.ts') },
      { find: /^rxraft\/metrics$/, replacement: here('operators/metrics/index.ts') },
      { find: /^rxraft\/storage\/(.*)$/, replacement: here('adapters/storage/$1.ts') },
      { find: /^rxraft\/transport\/(.*)$/, replacement: here('adapters/transport/$1.ts') },
      { find: /^rxraft\/machine\/(.*)$/, replacement: here('adapters/machine/$1.ts') },
      { find: /^rxraft\/client$/, replacement: here('adapters/client.ts') },
      { find: /^rxraft\/client\/(.*)$/, replacement: here('adapters/client/$1.ts') },
      { find: /^rxraft\/kv$/, replacement: here('kv/connect.ts') },
      { find: /^rxraft\/testing$/, replacement: here('testing/index.ts') },
    ],
  },
  test: {
    projects: [
      {
        extends: true,
        test: { name: 'shared', include: shared, exclude: slow, isolate: false },
      },
      {
        extends: true,
        test: {
          name: 'io',
          include: ['spec/**/*.spec.ts'],
          exclude: [...shared, ...apart, ...slow],
          isolate: false,
        },
      },
      { extends: true, test: { name: 'apart', include: apart } },
      { extends: true, test: { name: 'slow', include: slow } },
    ],
    // Vitest leaves one core idle by default, which is half of a small machine.
    maxWorkers: '100%',
    testTimeout: 30_000,
    // Hooks delete thousands of files, which takes long on a disk that discards freed blocks.
    hookTimeout: 120_000,
    reporters: process.env.CI ? ['default', ['json', { outputFile: results }]] : ['default'],
  },
})
