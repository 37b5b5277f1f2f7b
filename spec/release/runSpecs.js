// Runs the spec in its argument with Vitest's runner, but without Vite: wine 8 lacks a library that Rolldown needs.
import { registerHooks } from 'node:module'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { LIBRARY } from '../../tools/build/entries.ts'

const urlOf = (path) => pathToFileURL(path).href

// As in vitest.config.ts, the package's name stands for the sources.
registerHooks({
  resolve(name, context, next) {
    const entry = /^rxraft(?:\/(.+))?$/.exec(name)
    return next(entry === null ? name : urlOf(LIBRARY[entry[1] ?? 'index']), context)
  },
})

const config = {
  root: process.cwd(),
  setupFiles: [resolve('spec/support/setup.ts')],
  sequence: { hooks: 'stack' },
  // That test bundles a program, which needs esbuild for Windows.
  testNamePattern: /^(?!.*a process that is killed at any moment)/,
  maxConcurrency: 5,
  testTimeout: 120_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 45_000, interval: 5 } },
}
globalThis.__vitest_worker__ = { config }
const { startTests } = await import('vitest/internal/browser')

const counts = { pass: 0, skip: 0, fail: 0 }

function report({ name, type, mode, tasks = [], result }) {
  for (const { stack } of result?.errors ?? []) console.log(`FAIL ${name}\n${stack}`)
  if (result?.errors?.length > 0) counts.fail++
  else if (type === 'test') counts[mode === 'run' && result?.state === 'pass' ? 'pass' : 'skip']++
  tasks.forEach(report)
}

const runner = { config, importFile: (path) => import(urlOf(path)) }
const [file] = await startTests([resolve(process.argv[2])], runner)
report(file)
console.log(`${counts.pass} passed, ${counts.skip} skipped, ${counts.fail} failed`)
process.exit(counts.fail === 0 ? 0 : 1)
