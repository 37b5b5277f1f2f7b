import { declaredUses, type MemoryUse } from 'rxraft/internal'
import type { Store } from './state.ts'

/** Roughly the memory of each, without the data of users. */
const KEY_BYTES = 330
const RECORD_BYTES = 400

/** The first keys stand for the size of all. */
const SAMPLE = 256

/** What a server names when its memory runs short. */
export function memoryUses({ entries, answers, coordination }: Store): MemoryUse[] {
  let [sampled, bytes] = [0, 0]
  for (const { key, value: entry } of entries.ascend()) {
    bytes += KEY_BYTES + key.length + entry.value.length
    if (++sampled === SAMPLE) break
  }
  const name = 'the store'
  return [
    { name, count: entries.size, unit: 'keys', bytes: (bytes * entries.size) / (sampled || 1) },
    { name, count: answers.size, unit: 'idempotency keys', bytes: RECORD_BYTES * answers.size },
    ...((coordination && declaredUses(coordination, coordination)) ?? []),
  ]
}
