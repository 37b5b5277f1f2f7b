/** Number of a key's value. Equal values have equal numbers. */
export type Value = number

/** The value of a key that was never written. */
export const NOTHING: Value = 0

/** All values that no operation read or expected share this number. */
export const UNSEEN: Value = 1

/**
 * Numbers the strings that a key can have. A string gets {@link UNSEEN} if no append can turn it into one
 * that was observed. That keeps the number of states small.
 */
export class Register {
  readonly #seen: readonly string[]
  readonly #texts: string[] = ['', '']
  readonly #values = new Map<string, Value>()

  /** @param seen Values that operations read or expected. */
  constructor(seen: Iterable<string>) {
    this.#seen = [...new Set(seen)].sort((a, b) => (a < b ? -1 : 1))
  }

  valueOf(text: string | undefined): Value {
    if (text === undefined) return NOTHING
    const known = this.#values.get(text)
    if (known !== undefined) return known
    const value = this.#isPrefix(text) ? this.#texts.push(text) - 1 : UNSEEN
    this.#values.set(text, value)
    return value
  }

  append(value: Value, word: string): Value {
    return value === UNSEEN ? UNSEEN : this.valueOf(this.#texts[value]! + word)
  }

  /** Whether appends can turn `from` into `to`. */
  canBecome(from: Value, to: Value): boolean {
    if (from === to) return true
    return from !== UNSEEN && to !== NOTHING && this.#texts[to]!.startsWith(this.#texts[from]!)
  }

  /** Whether an observed value contains `word`. */
  isSeenIn(word: string): boolean {
    return this.#seen.some((text) => text.includes(word))
  }

  describe(value: Value): string {
    if (value === NOTHING) return 'nothing'
    return value === UNSEEN ? 'something unseen' : JSON.stringify(this.#texts[value])
  }

  /** Whether an observed value begins with `text`. In sorted order such a value would follow `text` directly. */
  #isPrefix(text: string): boolean {
    let low = 0
    let high = this.#seen.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#seen[middle]! < text) low = middle + 1
      else high = middle
    }
    return this.#seen[low]?.startsWith(text) ?? false
  }
}
