import type { Plugin } from 'vitest/config'
import { plant, type Mutant } from '../../tools/mutants/mutant.ts'

/** `npm run mutants` names a defect that a spec must notice. No file changes. */
const mutant = JSON.parse(process.env.MUTANT || 'null') as Mutant | null

const isMutated = (path: string): boolean =>
  mutant !== null && path.endsWith(`/${mutant.file}`) && !path.includes(`/spec/`)

export const plantedMutant: Plugin = {
  name: 'planted-mutant',
  enforce: 'pre',
  // The cache of compiled modules must neither hide the defect nor keep it.
  configureVitest: (context) =>
    context.experimental_defineCacheKeyGenerator(({ id }) => (isMutated(id) ? false : undefined)),
  transform: (source, path) => (isMutated(path) ? plant(mutant!, source) : undefined),
}
