import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'

const FILE = 'data/mutants.json'

type Seeds = Partial<Record<string, number>>

const load = (): Seeds =>
  existsSync(FILE) ? (JSON.parse(readFileSync(FILE, 'utf8')) as Seeds) : {}

/** The seeds from 1 to `count`. The one that last caught the mutant comes first: it often does so again. */
export function seedsFor(name: string, count: number): readonly number[] {
  const last = load()[name]
  const seeds = Array.from({ length: count }, (_, i) => i + 1)
  return [...seeds.filter((seed) => seed === last), ...seeds.filter((seed) => seed !== last)]
}

export function rememberSeed(name: string, seed: number): void {
  mkdirSync(dirname(FILE), { recursive: true })
  writeFileSync(FILE, JSON.stringify({ ...load(), [name]: seed }, undefined, 1))
}
