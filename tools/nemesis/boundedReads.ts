import type { Bound, BoundedRead, Write } from './operations.ts'

/** Finds reads that are staler than their bound. Clients never delete keys. */
export function staleReads(reads: readonly BoundedRead[], writes: readonly Write[]): string[] {
  const byKey = new Map<string, { readonly index: number; readonly returned: number }[]>()
  for (const { key, outcome, returned } of writes) {
    if (typeof outcome !== 'number' || returned === undefined) continue
    const known = byKey.get(key) ?? []
    byKey.set(key, known)
    known.push({ index: outcome, returned })
  }
  return reads.flatMap(({ key, bound, invoked, version }) => {
    const due = (byKey.get(key) ?? []).filter(({ index, returned }) =>
      'within' in bound ? returned < invoked - bound.within : index <= bound.atLeast,
    )
    const missed = Math.max(0, ...due.map(({ index }) => index))
    if (version >= missed) return []
    return [
      `a read ${describe(bound)} returned version ${version} of ${key}, expected ${missed} or later`,
    ]
  })
}

const describe = (bound: Bound): string =>
  'within' in bound ? `within ${bound.within} ms` : `at least at ${bound.atLeast}`
