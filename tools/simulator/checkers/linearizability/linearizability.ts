import type { Operation } from './operation.ts'
import { search } from './search.ts'

export type Verdict =
  | { readonly type: 'linearizable' }
  | { readonly type: 'violation'; readonly key: string; readonly message: string }
  /** The history is too complex to decide within a few seconds. */
  | { readonly type: 'undecided'; readonly key: string; readonly message: string }

/** Keys are independent, so each is checked alone. Returns the first violation, or else the first undecided key. */
export function linearizable(history: readonly Operation[]): Verdict {
  const keys = new Map<string, Operation[]>()
  for (const operation of history) {
    const { key } = operation.request
    const known = keys.get(key)
    if (known === undefined) keys.set(key, [operation])
    else known.push(operation)
  }
  let verdict: Verdict = { type: 'linearizable' }
  for (const [key, operations] of keys) {
    const { type, message } = search(operations)
    if (type === 'violation') return { type, key, message }
    if (type === 'undecided' && verdict.type === 'linearizable') verdict = { type, key, message }
  }
  return verdict
}
