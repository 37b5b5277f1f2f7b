/** What a process saw of a job. Jobs have the numbers from 0 on, and the result of an attempt is its fence. */
export type JobEvent = readonly [
  /**
   * - `added`: the producer got this id.
   * - `ran`: a worker ran the attempt with this fence.
   * - `committed`: a worker learned that this attempt is the result.
   * - `read`: the producer read this result.
   */
  type: 'added' | 'ran' | 'committed' | 'read',
  job: number,
  idOrFence: number,
]

const KEYS = 500

/** Every other job has a key. */
export const keyOf = (job: number): string | undefined =>
  job % 2 === 0 ? `key ${(job / 2) % KEYS}` : undefined

/** Collects the events of all processes in any order, and finds what breaks the promises of a queue. */
export class JobHistory {
  readonly #problems: string[] = []
  readonly #jobOfId = new Map<number, number>()
  readonly #jobOfFence = new Map<number, number>()
  readonly #results = new Map<number, number>()
  readonly #committed = new Set<number>()
  readonly #read = new Set<number>()

  get attempts(): number {
    return this.#jobOfFence.size
  }

  get finished(): number {
    return this.#read.size
  }

  record([type, job, number]: JobEvent): void {
    if (type === 'added' || type === 'ran') {
      const [owners, what] = type === 'added' ? [this.#jobOfId, 'id'] : [this.#jobOfFence, 'fence']
      if (owners.has(number))
        this.#problems.push(`job ${job} has the ${what} ${number}, which was used before`)
      owners.set(number, job)
      return
    }
    const seen = type === 'read' ? this.#read : this.#committed
    const earlier = this.#results.get(job) ?? number
    if (seen.has(job) || earlier !== number)
      this.#problems.push(`job ${job} has two results: ${earlier} and ${number}`)
    seen.add(job)
    this.#results.set(job, number)
  }

  violations(): string[] {
    const problems = [...this.#problems]
    const latestOfKey = new Map<string | undefined, number>()
    for (const [, job] of [...this.#jobOfId].sort(([a], [b]) => a - b)) {
      if (!this.#read.has(job)) {
        problems.push(`job ${job} was added, and has no result`)
        continue
      }
      const [fence, key] = [this.#results.get(job)!, keyOf(job)]
      if (this.#jobOfFence.get(fence) !== job)
        problems.push(`job ${job} has a result that no attempt made`)
      if (fence < (latestOfKey.get(key) ?? 0))
        problems.push(`job ${job} overtook an earlier job of its key`)
      if (key !== undefined) latestOfKey.set(key, fence)
    }
    for (const [fence, job] of this.#jobOfFence) {
      if (fence > (this.#results.get(job) ?? Infinity))
        problems.push(`job ${job} ran again after the attempt that is its result`)
    }
    return problems
  }
}
