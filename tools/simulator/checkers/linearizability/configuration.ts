import type { Value } from './register.ts'

/**
 * A state of the search: the key's value after some of the operations. Sets are strings with one sorted
 * character per operation.
 */
export interface SearchState {
  readonly value: Value
  /** Operations that were applied and have not returned yet. */
  readonly applied: string
  /** Operations with an unknown outcome that were applied. */
  readonly appliedUnknown: string
}

export const withMark = (set: string, mark: string): string => {
  let at = set.length
  while (at > 0 && set[at - 1]! > mark) at--
  return set.slice(0, at) + mark + set.slice(at)
}

export const withoutMark = (set: string, mark: string): string => set.replace(mark, '')

/**
 * States that the search has visited at one point. If two states differ only in `appliedUnknown`, the one with fewer
 * operations there can reach everything that the other can.
 */
export class VisitedStates {
  readonly #spentSets = new Map<string, string[]>()

  /** Whether the state is worth exploring. */
  add({ value, applied, appliedUnknown }: SearchState): boolean {
    const key = `${value} ${applied}`
    const alike = this.#spentSets.get(key)
    if (alike === undefined) this.#spentSets.set(key, [appliedUnknown])
    else if (alike.some((less) => isSubset(less, appliedUnknown))) return false
    else alike.push(appliedUnknown)
    return true
  }
}

function isSubset(small: string, large: string): boolean {
  if (small.length > large.length) return false
  let from = 0
  for (const mark of small) {
    const at = large.indexOf(mark, from)
    if (at < 0) return false
    from = at + 1
  }
  return true
}
