// Remembers the queries that a check of `allow` may have written to, because no `toJSON` may drop what it wrote.
import { isObject } from '../../../../lib/results/search.ts'

const queries = new WeakSet<object>()

export function markChecked(query: unknown): void {
  if (isObject(query)) queries.add(query)
}

export const isChecked = (value: object): boolean => queries.has(value)
