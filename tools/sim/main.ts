import { fileURLToPath } from 'node:url'
import { explain } from './failure.ts'
import { parseOptions, USAGE, type Options } from './options.ts'
import { add, json, emptyTotals, table, type Totals } from './totals.ts'
import { shareSeeds, runWorker, runOf } from './workers.ts'

/** Further failing seeds are only listed. */
const MAX_EXPLAINED = 3

/** Interval of the progress lines without a terminal, in real ms. */
const REPORT_INTERVAL_MS = 10_000

if (process.argv[2] === '--worker') runWorker()
else await main(process.argv.slice(2))

async function main(args: readonly string[]): Promise<void> {
  try {
    process.exitCode = await run(parseOptions(args))
  } catch (error) {
    console.error(error instanceof Error ? error.message : error)
    console.error(USAGE)
    process.exitCode = 2
  }
}

async function run(options: Options): Promise<number> {
  const begun = performance.now()
  const reportProgress = progressReporter(options.seeds.length)
  const failing: number[] = []
  let totals = emptyTotals
  await shareSeeds(fileURLToPath(import.meta.url), options, (summary) => {
    totals = add(totals, summary)
    if (summary.violations.length > 0) failing.push(summary.seed)
    if (options.seeds.length === 1) console.log(`seed ${summary.seed}, hash ${summary.hash}`)
    reportProgress(totals, failing)
  })
  const ms = performance.now() - begun
  failing.sort((a, b) => a - b)
  for (const seed of failing.slice(0, MAX_EXPLAINED)) {
    console.log(await explain(options.profile, runOf({ ...options, seed })))
  }
  if (failing.length > MAX_EXPLAINED) console.log(`failing seeds: ${failing.join(' ')}`)
  console.log(table(totals, ms))
  if (options.json) console.log(json(totals, ms))
  return failing.length === 0 ? 0 : 1
}

/** Updates one line on a terminal, and otherwise prints a line from time to time. */
function progressReporter(seeds: number): (totals: Totals, failing: readonly number[]) => void {
  const { stderr } = process
  let last = performance.now()
  return (totals, failing) => {
    const isLast = totals.seeds === seeds
    const { taken, installed } = totals.snapshots
    const snapshots = `${taken} snapshots taken, ${installed} installed`
    const latest = failing.length === 0 ? '' : `, the last in seed ${failing.at(-1)}`
    const line = `${totals.seeds} of ${seeds} seeds, ${snapshots}, ${totals.violations} violations${latest}`
    if (stderr.isTTY) stderr.write(`\r${line}${isLast ? '\n' : ''}`)
    else if (isLast || performance.now() - last > REPORT_INTERVAL_MS) {
      stderr.write(`${line}\n`)
      last = performance.now()
    }
  }
}
