import { map, merge, timer, type SchedulerLike, type Subscription } from 'rxjs'

/** The first suspect waits this many ms for other jobs, at most, so that a takeover stays fast. */
const MAX_WAIT = 100
/** After this many ms, the suspects that are left run together. */
const MAX_LENGTH = 5000

/** Runs weak suspects one at a time. Most deaths are not the fault of a job, so this holds a worker up only briefly. */
export class Probation {
  #phase: 'emptying' | 'alone' | 'over' = 'emptying'
  #timer: Subscription | undefined
  #hasSuspects = false
  /** The fence of the suspect that runs alone. */
  #fence: number | undefined

  constructor(
    private readonly scheduler: SchedulerLike,
    /** `admits` may have another result. */
    private readonly onChange: () => void,
  ) {}

  get isOn(): boolean {
    return this.#timer !== undefined
  }

  /** How many suspects the worker may take while the probation is on. It takes no other jobs. */
  admits(isEmpty: boolean): number {
    if (this.#phase === 'over') return Infinity
    return this.#fence === undefined && (isEmpty || this.#phase === 'alone') ? 1 : 0
  }

  /** `fence` is that of a suspect which the command has taken. */
  onResult(hasSuspects: boolean, fence?: number): void {
    this.#hasSuspects = hasSuspects
    this.#fence ??= fence
    if (hasSuspects) this.#timer ??= this.#start()
    else this.#endIfDone()
  }

  onEnd(fence: number): void {
    if (fence !== this.#fence) return
    this.#fence = undefined
    this.#endIfDone()
    this.onChange()
  }

  #start(): Subscription {
    return merge(
      timer(MAX_WAIT, this.scheduler).pipe(map(() => 'alone' as const)),
      timer(MAX_LENGTH, this.scheduler).pipe(map(() => 'over' as const)),
    ).subscribe((phase) => {
      this.#phase = phase
      this.#endIfDone()
      this.onChange()
    })
  }

  #endIfDone(): void {
    if (this.#hasSuspects || (this.#fence !== undefined && this.#phase !== 'over')) return
    this.#timer?.unsubscribe()
    this.#timer = this.#fence = undefined
    this.#phase = 'emptying'
  }
}
