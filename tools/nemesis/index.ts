/**
 * `npm run nemesis`: checks real servers under real faults. It kills and pauses processes, cuts networks,
 * changes clocks and breaks disks, while clients record a history that the checkers verify.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Cleanup } from './cleanup.ts'
import { probe } from './capabilities.ts'
import { runJobs } from './jobs/run.ts'
import { parse, USAGE, type Options } from './options.ts'
import { line, report } from './report.ts'
import { sqliteNemesis } from './sqlite/run.ts'
import { emptyTally, sum, type Tally } from './tally.ts'
import { runTest } from './testRun.ts'
import { threads } from './threads/run.ts'
import { exitCodes, verdictOf, worst, type Evidence, type Verdict } from './verdict.ts'

const MINUTE = 60_000
const CLI = new URL('../../dist/kv/cli.js', import.meta.url)

async function nemesis({ minutes, sizes, seed, only, loopback, json }: Options): Promise<Verdict> {
  const cleanup = new Cleanup()
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-nemesis-'))
  cleanup.defer(() => rmSync(directory, { recursive: true, force: true }))
  const capabilities = probe(directory, loopback, only)
  console.log(`seed ${seed}, faults: ${capabilities.kinds.join(', ')}`)
  for (const sentence of capabilities.missing) console.log(`LEFT OUT: ${sentence}`)

  const verdicts: Verdict[] = []
  const evidences: Evidence[] = []
  let tally: Tally = emptyTally(capabilities.kinds)
  for (const nodes of sizes) {
    const duration = (minutes / sizes.length) * MINUTE
    const result = await runTest({ nodes, seed, duration }, directory, capabilities)
    const verdict = verdictOf(result.evidence)
    console.log(report(`${nodes} servers`, verdict, result.evidence, result.tally))
    verdicts.push(verdict)
    evidences.push(result.evidence)
    tally = sum(tally, result.tally)
  }
  const verdict = worst(verdicts)
  console.log(`verdict: ${verdict}`)
  if (json) console.log(line(verdict, evidences, tally))
  cleanup.run()
  return verdict
}

// Exit on signals, so that the clean-up at exit runs.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => process.exit(exitCodes['not tested']))
}

try {
  const options = parse(process.argv.slice(2))
  if (options === undefined) console.log(USAGE)
  else if (options.jobs) process.exitCode = exitCodes[await runJobs(options.jobs, options)]
  else if (!existsSync(CLI)) throw new Error('dist/kv/cli.js is missing: npm run build')
  else if (options.sqlite) process.exitCode = exitCodes[await sqliteNemesis(options)]
  else if (options.threads) process.exitCode = exitCodes[await sqliteNemesis(options, threads)]
  else process.exitCode = exitCodes[await nemesis(options)]
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exit(exitCodes['not tested'])
}
