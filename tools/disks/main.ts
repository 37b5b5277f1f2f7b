/** `npm run disks -- [pattern] [--sample N] [--seed S] [--results FILE] [--lanes 16] [--same-host] [--list] [--verbose]`: see docs/internals/disk.md#the-sweep-of-the-disk. */
import { createHash } from 'node:crypto'
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { lineOf, summaryOf, verdictOf, type Result } from './report.ts'
import { Sweep } from './sweep.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    sample: { type: 'string' },
    seed: { type: 'string', default: '1' },
    results: { type: 'string' },
    lanes: { type: 'string', default: '16' },
    'same-host': { type: 'boolean', default: false },
    list: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
  },
})

function countOf(option: 'sample' | 'lanes'): number | undefined {
  const text = values[option]
  if (text === undefined) return undefined
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${option} is ${text}: expected 1 or more`)
  return Number(text)
}

function readResults(path: string | undefined): Result[] {
  if (path === undefined || !existsSync(path)) return []
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1)
  return lines.map((line) => JSON.parse(line) as Result)
}

/** The order of the seed is also that of a whole run, so that a run that ends early has seen some of each kind. */
const rankOf = (name: string): number =>
  createHash('sha1').update(`${values.seed} ${name}`).digest().readUInt32BE()

const pattern = new RegExp(positionals.join(' '))
const sample = countOf('sample')
const sweep = new Sweep(countOf('lanes')!)
try {
  const { cells: all, problems } = await (values['same-host']
    ? sweep.discoverShared()
    : sweep.discover())
  for (const problem of problems) console.log(`fails: ${problem}`)
  if (problems.length > 0) process.exitCode = 1
  const chosen = all
    .filter(({ name }) => pattern.test(name))
    .sort((a, b) => rankOf(a.name) - rankOf(b.name))
    .slice(0, sample)
  if (chosen.length === 0) throw new Error(`no cell matches ${pattern}: --list shows their names`)
  if (values.list) for (const { name } of all.filter((it) => chosen.includes(it))) console.log(name)
  else {
    const results = readResults(values.results).filter(({ name }) => pattern.test(name))
    const done = new Set(results.map(({ name }) => name))
    const show = (result: Result): void => {
      if (values.verbose || verdictOf(result) !== 'holds') console.log(lineOf(result))
    }
    results.forEach(show)
    await sweep.run(
      chosen.filter(({ name }) => !done.has(name)),
      (result, log) => {
        results.push(result)
        const line = JSON.stringify({ ...result, ...(verdictOf(result) === 'fails' && { log }) })
        if (values.results) appendFileSync(values.results, `${line}\n`)
        if (values.verbose) process.stdout.write(log)
        show(result)
      },
    )
    console.log(`${summaryOf(all.length, results)}, in ${Math.round(process.uptime())} s`)
    if (results.some((result) => verdictOf(result) === 'fails')) process.exitCode = 1
  }
} finally {
  await sweep.close()
}
