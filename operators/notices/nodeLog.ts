import type { SchedulerLike, Subscription } from 'rxjs'
import { messageOf, NotConnected } from '../../lib/errors.ts'
import type { State } from '../../lib/state.ts'
import type { Notice } from '../../lib/storage.ts'
import type { Step } from '../../lib/turn.ts'
import type { NodeId } from '../../lib/types.ts'
import { failureWatch } from './failureWatch.ts'
import { HangWatch } from './hangWatch.ts'
import { LeaderWatch } from './leaderWatch.ts'
import { stallWatch } from './stallWatch.ts'
import { callSafely } from '../support/report.ts'

/** A node that is used but not started after this time was probably forgotten. */
const START_REMINDER_MS = 1_000

/** Elections take less than this, so a longer time without a leader deserves a notice. */
const MIN_LEADERLESS_MS = 5_000

interface NodeLogOptions {
  readonly id: NodeId
  readonly log: (notice: Notice) => void
  readonly electionTimeout: readonly [min: number, max: number]
  readonly scheduler: SchedulerLike
}

/** Returns `undefined` if the option `log` is `false`. */
export const nodeLog = ({
  log,
  ...options
}: Omit<NodeLogOptions, 'log'> & {
  readonly log: NodeLogOptions['log'] | false
}): NodeLog | undefined => (log === false ? undefined : new NodeLog({ ...options, log }))

/** Passes notices to the option `log`, and adds those that no event brings: about failures, stalls and silence. */
export class NodeLog {
  readonly #leaders: LeaderWatch
  readonly #hangs: HangWatch
  readonly #watchStalls = stallWatch((message) => this.#write('event-loop-stalled', message))
  readonly #watchFailures = failureWatch((message, cause) =>
    this.#write('command-failed', message, { cause }),
  )
  #isRemoved = false
  #reminder: Subscription | undefined

  constructor(private readonly options: NodeLogOptions) {
    const { electionTimeout, scheduler } = options
    const timeout = Math.max(MIN_LEADERLESS_MS, 10 * electionTimeout[1])
    this.#leaders = new LeaderWatch((notice) => this.#pass(notice), timeout, scheduler)
    this.#hangs = new HangWatch((code, message) => this.#write(code, message), timeout, scheduler)
  }

  onStep(step: Step): void {
    for (const event of step.events) if (event.type === 'notice') this.#pass(event)
    if (step.state.cluster.removedAt === undefined) this.#leaders.onStep(step)
    else if (!this.#isRemoved) this.#onRemoved()
    this.#hangs.onState(step.state)
    this.#watchStalls(step)
    this.#watchFailures(step)
  }

  /** A caller uses a node that is not started. */
  onCallBeforeStart(): void {
    const { id, scheduler } = this.options
    const remind = (): void => this.#write('not-connected', new NotConnected(id).message)
    this.#reminder ??= scheduler.schedule(remind, START_REMINDER_MS)
  }

  onStart(state: State): void {
    this.#reminder?.unsubscribe()
    this.#hangs.onState(state)
  }

  onFailed(cause: unknown): void {
    this.#write('node-failed', `the node has failed and stopped: ${messageOf(cause)}`, { cause })
  }

  onStopCutShort(task: string, reason: string): void {
    this.#write('stop-cut-short', `the node stops, but could not ${task}: ${reason}`)
  }

  /** A caller starts a node that has stopped. */
  onRestart(): void {
    const { id } = this.options
    const remedy = 'create another one with raft()'
    this.#write('stopped', `node ${id} has stopped and cannot start again: ${remedy}`)
  }

  stop(): void {
    this.#leaders.stop()
    this.#hangs.stop()
  }

  #onRemoved(): void {
    this.#isRemoved = true
    this.#leaders.stop()
    this.#write('removed', 'the cluster has removed this server: stop it')
  }

  #write(code: string, message: string, more?: Pick<Notice, 'cause'>): void {
    this.#pass({ type: 'notice', source: 'engine', code, message, ...more })
  }

  #pass(notice: Notice): void {
    callSafely(() => this.options.log(notice))
  }
}
