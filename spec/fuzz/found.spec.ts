import { readdirSync, readFileSync } from 'node:fs'
import { it } from 'vitest'
import { TARGETS } from '../../tools/fuzz/targets.ts'

// Inputs for the targets of `npm run fuzz`. The name of a file begins with its target.
const FOUND = new URL('found/', import.meta.url)

it.each(readdirSync(FOUND))('the parser keeps its contract for the input %s', (name) =>
  TARGETS[name.split('-')[0]!]!.check(readFileSync(new URL(name, FOUND))),
)

it.each(Object.entries(TARGETS))('the seeds of the target %s pass', async (_, target) => {
  for (const seed of target.seeds()) await target.check(Buffer.from(seed))
})
