import type { ServerStatus } from './status.ts'

/** The leader of each term, collected from the status of all servers. */
export class Leaders {
  readonly problems: string[] = []
  readonly #leaderOf = new Map<number, string>()
  /** Newest term in which each server led. Its disk must have that term. */
  readonly #ledIn = new Map<string, number>()
  #newest = 0

  /** Checks one status. Call it in the order of the requests to each server. */
  observe({ id, role, term }: ServerStatus): void {
    // A server reports term 0 until it has loaded its log.
    if (term === 0) return
    // A follower may report a term before it is on disk, and lose it in a crash.
    const led = this.#ledIn.get(id) ?? 0
    if (term < led) this.problems.push(`${id} went back to term ${term}: it had led in term ${led}`)
    if (role !== 'leader') return
    this.#ledIn.set(id, Math.max(led, term))
    const leader = this.#leaderOf.get(term)
    if (leader === undefined) this.#leaderOf.set(term, id)
    else if (leader !== id) this.problems.push(`${leader} and ${id} both lead in term ${term}`)
    this.#newest = Math.max(this.#newest, term)
  }

  /** The newest known leader. */
  get current(): string | undefined {
    return this.#leaderOf.get(this.#newest)
  }

  /** Number of elections after the first one. */
  get changes(): number {
    return Math.max(0, this.#leaderOf.size - 1)
  }
}
