import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** Has a file for each mutant, so that shards can run side by side. */
const FOLDER = 'data/mutants'

/** The seeds from 1 to `count`. The one that last caught the mutant comes before them: it often does so again. */
export function seedsFor(name: string, count: number): readonly number[] {
  const file = join(FOLDER, name)
  const last = existsSync(file) ? [Number(readFileSync(file, 'utf8'))] : []
  return [...new Set([...last, ...Array.from({ length: count }, (_, i) => i + 1)])]
}

export function rememberSeed(name: string, seed: number): void {
  mkdirSync(FOLDER, { recursive: true })
  writeFileSync(join(FOLDER, name), String(seed))
}
