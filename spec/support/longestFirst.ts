import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** Specs that take long for their size, the longest first. */
const LONGEST = [
  '/sweep/sweep.release',
  '/release/sameHost/under',
  '/release/install.',
  '/release/site',
  '/e2e/install',
  '/deploys/deploys.',
  '/adapters/storage/file.apart',
  '/docs/readme',
  '/docs/remedies/remedies.release',
  '/tools/availability',
  '/e2e/',
]

function rank({ moduleId }: TestSpecification): number {
  const found = LONGEST.findIndex((part) => moduleId.includes(part))
  return found < 0 ? LONGEST.length : found
}

/** In a new clone Vitest knows no times, and starts large files first. A small, long one would then run alone at the end. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b))
  }
}
