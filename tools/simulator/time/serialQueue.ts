import type { Millis } from '../../../lib/protocol/types.ts'
import type { VirtualClock } from './virtualClock.ts'
import type { Task } from './eventHeap.ts'

/** Runs jobs one after the other, each for a certain time. It can be stalled. */
export class SerialQueue<Job> {
  readonly #jobs: Job[] = []
  #task: Task | undefined
  #isStalled = false

  constructor(
    private readonly clock: VirtualClock,
    private readonly time: (job: Job) => Millis,
    private readonly done: (job: Job) => void,
  ) {}

  /** The current job. */
  get first(): Job | undefined {
    return this.#jobs[0]
  }

  push(job: Job): void {
    this.#jobs.push(job)
    if (this.#jobs.length === 1) this.#begin()
  }

  stall(isStalled: boolean): void {
    this.#isStalled = isStalled
    if (this.#task === undefined) this.#begin()
  }

  /** Drops all unfinished jobs. */
  clear(): void {
    if (this.#task !== undefined) this.clock.cancel(this.#task)
    this.#task = undefined
    this.#jobs.length = 0
  }

  #begin(): void {
    const [job] = this.#jobs
    if (this.#isStalled || job === undefined) return
    this.#task = this.clock.after(this.time(job), () => this.#end())
  }

  #end(): void {
    this.#task = undefined
    if (this.#isStalled) return
    const job = this.#jobs.shift()!
    this.#begin()
    this.done(job)
  }
}
