/**
 * `npm run bench`: runs suites and prints their tables. docs/internals/benchmarks.md says what they
 * measure.
 */
import { writeFileSync } from 'node:fs'
import { describeMachine, directoryOnDisk } from './environment.ts'
import { json } from './report/json.ts'
import { parse, USAGE, type Options } from './options.ts'
import type { Result } from './report/report.ts'

async function bench(options: Options): Promise<Result[]> {
  const environment = { directory: directoryOnDisk(options.directory), profiles: options.profiles }
  const all: Result[] = []
  console.log(describeMachine())
  for (const suite of options.suites) {
    console.log(`\n${suite.name}: ${suite.about}`)
    all.push(...(await suite.run(options, environment, (text) => console.log(text))))
  }
  return all
}

try {
  const options = parse(process.argv.slice(2))
  if (options === undefined) {
    console.log(USAGE)
  } else {
    const results = await bench(options)
    if (options.json !== undefined)
      writeFileSync(options.json, json(describeMachine(), options.command, results))
  }
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
}
