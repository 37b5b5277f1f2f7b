import type { SchedulerLike, Subscription } from 'rxjs'
import type { Command, ResultOf, Suspicion } from '../protocol.ts'
import { Probation } from './probation.ts'
import { Quarantine, type Turns } from './quarantine.ts'

/** Milliseconds for other idle workers to take their share of the jobs. */
const SHARE_DELAY = 25
/** The same where the cluster has called them. It is longer, because all others step in then. */
const CALL_DELAY = 250

export type Demand = Required<Pick<Command<'work'>, 'take' | 'wants'>>

/** Decides when a worker asks for jobs, and for which. */
export class DemandPlanner {
  /** The worker leaves all suspects to others. */
  skipsSuspects = false
  /** The latest command has left no job for this worker. */
  hasFoundAll = false
  readonly #probation: Probation
  readonly #quarantine: Quarantine
  #mayHaveJobs = false
  #wants: 'share' | 'all' = 'share'
  #shareTimer: Subscription | undefined
  #standby: { readonly first: string; readonly timer: Subscription } | undefined

  constructor(
    turns$: Turns,
    private readonly scheduler: SchedulerLike,
    /** `demand` may have another result. */
    private readonly onChange: () => void,
  ) {
    this.#probation = new Probation(scheduler, this.wake)
    this.#quarantine = new Quarantine(turns$, scheduler, this.wake)
  }

  readonly wake = (): void => {
    this.#mayHaveJobs = true
    this.onChange()
  }

  /** Steps in unless this worker takes its job in time. An empty name ends the wait. */
  standBy(first: string): void {
    if (first === this.#standby?.first) return
    this.#standby?.timer.unsubscribe()
    this.#standby = undefined
    if (first === '') return
    const timer = this.scheduler.schedule(() => {
      this.#standby = undefined
      this.#wants = 'all'
      this.wake()
    }, CALL_DELAY)
    this.#standby = { first, timer }
  }

  skipSuspects(isSkipping: boolean): void {
    if (isSkipping === this.skipsSuspects) return
    this.skipsSuspects = isSkipping
    this.#noteSuspects(undefined)
    this.wake()
  }

  /** What the next command asks for. `undefined` if there is no reason for a command. */
  demand(free: number, isEmpty: boolean, hasReports: boolean): Demand | undefined {
    const demand = this.#admit(free, isEmpty)
    const isSuspect = demand.wants === 'weak' || demand.wants === 'strong'
    if (!isSuspect && !hasReports && !(free > 0 && this.#mayHaveJobs)) return undefined
    this.#mayHaveJobs = false
    this.#wants = 'share'
    this.#shareTimer?.unsubscribe()
    return demand
  }

  onResult({ jobs, hasMore, suspects, turnOf }: ResultOf<'work'>, { take, wants }: Demand): void {
    this.hasFoundAll = !hasMore
    this.#noteSuspects(this.skipsSuspects ? undefined : suspects, wants, jobs[0]?.[1])
    if (!hasMore || suspects !== undefined) return
    if (turnOf !== undefined) this.standBy(this.#standby?.first ?? turnOf)
    else if (take === 0) this.#mayHaveJobs ||= this.#admit(1, false).take > 0
    else if (jobs.length > 0 || wants !== 'share') this.#mayHaveJobs = true
    else {
      this.#shareTimer = this.scheduler.schedule(() => {
        this.#wants = 'all'
        this.wake()
      }, SHARE_DELAY)
    }
  }

  /** The cluster knows of the end of an attempt. */
  onEnd(fence: number): void {
    this.#probation.onEnd(fence)
    this.#quarantine.onEnd(fence)
  }

  #admit(free: number, isEmpty: boolean): Demand {
    const wants = this.#wants
    const admitted = free > 0 ? this.#quarantine.admits(isEmpty) : 'none'
    if (admitted === 'none') return { take: 0, wants }
    if (admitted === 'suspect') return { take: 1, wants: 'strong' }
    if (!this.#probation.isOn) return { take: free, wants }
    const take = Math.min(free, this.#probation.admits(isEmpty))
    return { take, wants: take > 0 ? 'weak' : wants }
  }

  #noteSuspects(waiting: Suspicion | undefined, wanted?: Demand['wants'], fence?: number): void {
    this.#probation.onResult(waiting === 'weak', wanted === 'weak' ? fence : undefined)
    this.#quarantine.onResult(waiting === 'strong', wanted === 'strong' ? fence : undefined)
  }
}
