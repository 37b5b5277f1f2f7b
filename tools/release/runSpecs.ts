/** Runs spec files, and records each as soon as it ends. Arguments: the record's path, the commit, the files. */
import { startVitest, type Reporter } from 'vitest/node'
import { record } from './record.ts'

const [path, commit, ...files] = process.argv.slice(2) as [string, string, ...string[]]

const recorder: Reporter = {
  onTestModuleEnd(spec) {
    const state = spec.state()
    if (state === 'passed' || state === 'failed' || state === 'skipped')
      record(path, { name: spec.relativeModuleId, commit, hasPassed: state !== 'failed' })
  },
  // An error outside of the tests may come from any file of the run.
  onTestRunEnd(_, errors) {
    if (errors.length > 0)
      for (const name of files) record(path, { name, commit, hasPassed: false })
  },
}

const vitest = await startVitest('test', files, { run: true, reporters: ['default', recorder] })
await vitest.exit()
