/** How long the latest commands of a process took, in ms. */
export class RoundTrips {
  readonly #latest: number[] = []

  add(ms: number): void {
    if (this.#latest.push(ms) > 4) this.#latest.shift()
  }

  /** A command that has waited for an election says nothing about the next one. */
  get shortest(): number {
    return this.#latest.length === 0 ? 0 : Math.min(...this.#latest)
  }
}
