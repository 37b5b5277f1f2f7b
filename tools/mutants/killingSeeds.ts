import { readFileSync, writeFileSync } from 'node:fs'

/** It is committed, because the checks of a release run in a fresh clone, where each search would begin anew. */
const FILE = 'tools/mutants/killingSeeds.json'

type Seeds = Readonly<Record<string, number | undefined>>

const read = (file: string): Seeds => JSON.parse(readFileSync(file, 'utf8')) as Seeds

/** The seeds from 1 to `count`. The one that last caught the mutant comes before them: it often does so again. */
export const seedsFor = (name: string, count: number, file = FILE): readonly number[] => [
  ...new Set([read(file)[name] ?? 1, ...Array.from({ length: count }, (_, i) => i + 1)]),
]

export function rememberSeed(name: string, seed: number, file = FILE): void {
  const seeds = read(file)
  if (seed === (seeds[name] ?? 1)) return
  writeFileSync(file, `${JSON.stringify({ ...seeds, [name]: seed }, undefined, 2)}\n`)
}
