import { FIRST_RECORD, RECORDS } from './format.ts'

/** The keys of recent objects. Further objects with the same keys refer to them by number. */
export class Records {
  readonly #known: (readonly string[])[] = []
  #count = 0
  #latest = 0

  /** Returns the number that stands for these keys. */
  find(keys: readonly string[]): number | undefined {
    for (let i = 0; i < this.#known.length; i++) {
      const at = (this.#latest + i) % this.#known.length
      if (!haveSameKeys(this.#known[at]!, keys)) continue
      this.#latest = at
      return FIRST_RECORD + at
    }
    return undefined
  }

  /** Replaces the oldest keys if there are too many. */
  add(keys: readonly string[]): number {
    const at = this.#count++ % RECORDS
    this.#known[at] = keys
    this.#latest = at
    return FIRST_RECORD + at
  }
}

function haveSameKeys(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
