import {
  concatAll,
  defer,
  ReplaySubject,
  Subject,
  takeUntil,
  timer,
  type Observable,
  type SchedulerLike,
  type Subscription,
} from 'rxjs'

/** A suspect waits this many ms for other jobs, at most: they may never end, or wait for its result. */
const MAX_WAIT = 30_000

/** Subscribes to one Observable after another, so that the workers of a process run one suspect at a time. */
export type Turns = Subject<Observable<unknown>>

export function createTurns(): Turns {
  const turns$: Turns = new Subject()
  turns$.pipe(concatAll()).subscribe()
  return turns$
}

/** Gives a worker no other jobs while it runs one that has probably crashed a process, so that a further crash blames no other job. */
export class Quarantine {
  /** Set while the queue has suspects. */
  #waiting: Subscription | undefined
  #isOverdue = false
  #turnEnd$: Subject<void> | undefined
  #hasTurn = false
  /** The fence of the suspect that runs. */
  #fence: number | undefined

  constructor(
    private readonly turns$: Turns,
    private readonly scheduler: SchedulerLike,
    /** `admits` may have another result. */
    private readonly onChange: () => void,
  ) {}

  /** Which jobs a worker with a free slot may take. */
  admits(isEmpty: boolean): 'any' | 'suspect' | 'none' {
    if (this.#fence !== undefined) return 'none'
    if (this.#waiting === undefined) return 'any'
    if (isEmpty || this.#isOverdue) this.#requestTurn()
    return this.#hasTurn ? 'suspect' : 'none'
  }

  /** `fence` is that of a suspect which the command has taken. */
  onResult(hasSuspects: boolean, fence?: number): void {
    this.#fence ??= fence
    if (hasSuspects) {
      this.#waiting ??= this.scheduler.schedule(() => {
        this.#isOverdue = true
        this.onChange()
      }, MAX_WAIT)
      return
    }
    this.#waiting?.unsubscribe()
    this.#waiting = undefined
    this.#isOverdue = false
    if (this.#fence === undefined) this.#endTurn()
  }

  /** Call it when the cluster knows of the end: until then, the next death would count for this job too. */
  onEnd(fence: number): void {
    if (fence !== this.#fence) return
    this.#fence = undefined
    this.#endTurn()
    this.onChange()
  }

  #requestTurn(): void {
    if (this.#turnEnd$ !== undefined) return
    this.#turnEnd$ = new ReplaySubject(1)
    const turn$ = defer(() => {
      this.#hasTurn = true
      this.onChange()
      return timer(MAX_WAIT, this.scheduler)
    })
    this.turns$.next(turn$.pipe(takeUntil(this.#turnEnd$)))
  }

  #endTurn(): void {
    this.#turnEnd$?.next()
    this.#turnEnd$ = undefined
    this.#hasTurn = false
  }
}
