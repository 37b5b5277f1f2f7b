/** Who runs a sweep: its spec, or the sibling `*.slow.spec.ts`. */
export type Part = 'quick' | 'slow'

/** Gives the first two cases to the quick tests, and all others to the slow ones. */
export const casesOf = <T>(part: Part, all: readonly T[]): T[] =>
  part === 'quick' ? all.slice(0, 2) : all.slice(2)
