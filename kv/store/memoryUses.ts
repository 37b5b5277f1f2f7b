import { declaredUses, type MemoryUse } from 'rxraft/internal'
import type { Store } from './state.ts'

/** Roughly the memory of each, without the data of users. */
export const KEY_BYTES = 320
export const RECORD_BYTES = 350

/** What a server names when its memory runs short. */
export function memoryUses({ entries, bytes, answers, coordination }: Store): MemoryUse[] {
  const name = 'the store'
  return [
    { name, count: entries.size, unit: 'keys', bytes: KEY_BYTES * entries.size + bytes },
    { name, count: answers.size, unit: 'idempotency keys', bytes: RECORD_BYTES * answers.size },
    ...((coordination && declaredUses(coordination, coordination)) ?? []),
  ]
}

export const memoryOfStore = (state: Store): number =>
  memoryUses(state).reduce((sum, { bytes }) => sum + bytes, 0)
