import { isInstance } from '../../lib/protocol/support/values.ts'
import { isObject } from '../../lib/results/search.ts'
import { declaredUses, quoteName, type MemoryUse } from '../../lib/support/memoryUses.ts'
import { containerOf, type Container } from './samples.ts'

/** An estimate of the memory of a value, and the collection that explains most of it. */
export interface Measured {
  readonly bytes: number
  readonly largest?: MemoryUse | undefined
}

/** One estimate looks at about so many values. */
const MAX_VALUES = 4096

/** Each entry of a smaller container is looked at, because one of them may hold all the data. */
const MAX_WHOLE = 256
const SAMPLE = 32
const MAX_DEPTH = 16

/** A smaller part does not explain the size of its container. */
const MIN_SHARE = 1 / 16

/** Bytes in V8, roughly. */
const BYTES = { object: 24, text: 20, binary: 160 }

/** Estimates a state from samples. */
export const measureState = (machine: object, state: unknown): Measured => {
  const uses = declaredUses(machine, state)
  return uses ? sumOf(uses) : new Walk().measure(state, MAX_VALUES)
}

export const sumOf = (uses: readonly MemoryUse[]): Measured => ({
  bytes: uses.reduce((sum, { bytes }) => sum + bytes, 0),
  largest: uses.reduce<MemoryUse | undefined>(larger, undefined),
})

const larger = (a: MemoryUse | undefined, b: MemoryUse | undefined): MemoryUse | undefined =>
  (b?.bytes ?? 0) > (a?.bytes ?? 0) ? b : a

class Walk {
  /** An object that many rows share counts once. */
  readonly #seen = new Set<object>()
  readonly #path: unknown[] = []
  #visits = 0

  /** Looks at about `allowance` values within this one. */
  measure(value: unknown, allowance: number): Measured {
    this.#visits++
    if (typeof value === 'string') return { bytes: BYTES.text + value.length }
    if (!isObject(value) || this.#seen.has(value)) return { bytes: 0 }
    this.#seen.add(value)
    if (ArrayBuffer.isView(value) || isInstance(value, ArrayBuffer))
      return { bytes: BYTES.binary + value.byteLength }
    const uses = declaredUses(value, value)
    if (uses) return sumOf(uses)
    if (this.#path.length === MAX_DEPTH || this.#visits > 2 * MAX_VALUES)
      return { bytes: BYTES.object }
    return this.#ofContainer(containerOf(value), allowance)
  }

  #ofContainer(container: Container, allowance: number): Measured {
    const { kind, unit, count, entryBytes, hasKeys } = container
    if (count === 0) return { bytes: BYTES.object }
    // A sample of one still follows a row to its data.
    const width = Math.max(1, Math.min(allowance, count > MAX_WHOLE ? SAMPLE : count))
    const entries = container.sample(width)
    const end = this.#visits + allowance
    let objects = entries.filter(([, value]) => isObject(value)).length
    let sum = 0
    let inner: MemoryUse | undefined
    for (const [key, value] of entries) {
      const share = isObject(value) ? Math.floor((end - this.#visits) / objects--) : 0
      this.#path.push(key)
      const { bytes, largest } = this.measure(value, share)
      sum += bytes + (hasKeys ? this.measure(key, 1).bytes : 0)
      this.#path.pop()
      inner = larger(inner, largest)
    }
    const bytes = BYTES.object + count * (entryBytes + sum / width)
    if (kind !== 'table' && inner && inner.bytes >= MIN_SHARE * bytes)
      return { bytes, largest: inner }
    return { bytes, largest: { name: nameOf(kind, this.#path), count, unit, bytes } }
  }
}

const nameOf = (kind: string, path: readonly unknown[]): string =>
  path.length === 0 ? 'the state' : `the ${kind} ${quoteName(path.map(stepOf).join('.'))}`

const stepOf = (key: unknown): string =>
  typeof key === 'string' ? key.slice(0, 100) : typeof key === 'number' ? String(key) : '…'
