/**
 * A set of 64-bit hashes, each as two 32-bit words. Clusters with equal hashes count as one: with ten
 * million clusters, the probability of such an error is 3 in a million.
 */
export class VisitedSet {
  size = 0
  #slots = new Int32Array(2 << 16)

  /** Adds a hash. Returns whether it is new. */
  add(high: number, low: number): boolean {
    if (this.size * 3 > this.#slots.length) this.#grow()
    // Two zeros mark an empty slot.
    if (!this.#place(high, high === 0 && low === 0 ? 1 : low)) return false
    this.size++
    return true
  }

  #place(high: number, low: number): boolean {
    const slots = this.#slots
    const mask = slots.length - 1
    for (let at = (low << 1) & mask; ; at = (at + 2) & mask) {
      if (slots[at] === 0 && slots[at + 1] === 0) {
        slots[at] = high
        slots[at + 1] = low
        return true
      }
      if (slots[at] === high && slots[at + 1] === low) return false
    }
  }

  #grow(): void {
    const old = this.#slots
    this.#slots = new Int32Array(old.length * 2)
    for (let at = 0; at < old.length; at += 2) {
      if (old[at] !== 0 || old[at + 1] !== 0) this.#place(old[at]!, old[at + 1]!)
    }
  }
}
