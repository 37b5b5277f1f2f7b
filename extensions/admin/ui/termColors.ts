import type { ClusterView } from '../overview/view.ts'

/** The CSS colour of a term. */
export type ColorOf = (term: number) => string

const COLORS = 3

/** A term's colour is its number modulo 3, or the next one if the term before it has that. */
export function termColors({ servers, commits, election }: ClusterView): ColorOf {
  const led = servers.flatMap(({ line }) => line.spans).filter(({ role }) => role !== 'leaderless')
  const shown = [...led, ...commits.seconds, ...(election ? [election] : [])]
  const colors = new Map<number, number>()
  let last = -1
  for (const term of [...new Set(shown.map((it) => it.term))].sort((a, b) => a - b)) {
    last = (term % COLORS === last ? term + 1 : term) % COLORS
    colors.set(term, last)
  }
  return (term) => `var(--term${colors.get(term) ?? term % COLORS})`
}
