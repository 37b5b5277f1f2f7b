import type { Plugin } from 'vitest/config'
import { plant, type Mutant } from '../../tools/mutants/mutant.ts'

/** `npm run mutants` names a defect that a spec must notice. No file changes. */
const mutant = JSON.parse(process.env.MUTANT || 'null') as Mutant | null

export const plantedMutant: Plugin = {
  name: 'planted-mutant',
  enforce: 'pre',
  transform: (source, path) =>
    mutant && path.endsWith(`/${mutant.file}`) && !path.includes(`/spec/`)
      ? plant(mutant, source)
      : undefined,
}
