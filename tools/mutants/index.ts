/** Plants one defect after another in a copy of the engine and shows that the simulator notices. */
import { parse, type Options } from './options.ts'
import { trial, type Verdict } from './trial.ts'
import { unknownNames } from './unknownNames.ts'

/** Tries each mutant, some at a time, and prints each result as soon as it is known. */
async function tryAll(options: Options): Promise<Verdict[]> {
  const verdicts: Verdict[] = []
  const waiting = [...options.mutants]
  const unknown = await unknownNames(options.mutants)
  const work = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const verdict = await trial(next, options, unknown.get(next))
      verdicts.push(verdict)
      console.log(line(verdict))
    }
  }
  await Promise.all(Array.from({ length: options.workers }, work))
  return verdicts
}

function line({ mutant, caught, missed, took }: Verdict): string {
  const name = mutant.name.padEnd(32)
  const time = `in ${took.toFixed(1)} s`
  if (caught === undefined) return `MISSED  ${name} ${time}: ${missed}`
  const { checker, seed, message } = caught
  const what = message.length > 120 ? `${message.slice(0, 120)} …` : message
  return `caught  ${name} by ${checker} at seed ${seed} ${time}: ${what}`
}

async function run(options: Options): Promise<boolean> {
  const verdicts = await tryAll(options)
  const missed = verdicts
    .filter(({ caught }) => caught === undefined)
    .map(({ mutant }) => mutant.name)
  const caught = verdicts.length - missed.length
  const { stage } = options
  const how = stage ? ` up to stage ${stage}` : '; the engine without them passes those seeds'
  console.log(`${caught} of ${verdicts.length} caught${how}`)
  const again = missed.map((name) => `--only ${name}`).join(' ')
  const longer = stage === 1 ? '--stage 2' : `--seeds ${4 * options.seeds}`
  if (missed.length > 0) console.log(`To search longer: npm run mutants -- ${longer} ${again}`)
  if (options.json) console.log(JSON.stringify({ mutants: verdicts.length, caught, missed }))
  return missed.length === 0
}

// Each child would parse these certificates at its start, and none needs them.
delete process.env['NODE_EXTRA_CA_CERTS']

// A hunt that hangs must not outlive the search.
process.once('SIGINT', () => process.exit(130))
process.once('SIGTERM', () => process.exit(143))

try {
  const options = parse(process.argv.slice(2))
  if (typeof options === 'string') console.log(options)
  else if (!(await run(options))) process.exitCode = 1
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
}
