import type { Subscriber, SchedulerLike } from 'rxjs'
import type { Stopped } from '../../../lib/protocol/errors.ts'
import type { Event } from '../../../lib/protocol/events.ts'
import { messageOf } from '../../../lib/protocol/support/messageOf.ts'
import type { SnapshotChunk, Step } from '../../../lib/protocol/turn.ts'
import type { DurableMachine } from '../../../lib/types/durableMachine.ts'
import { Fifo } from '../../../lib/protocol/support/fifo.ts'
import type { Reporting } from '../../notices/notices.ts'
import type { EngineSettings } from '../../../lib/options/settings.ts'
import { TaskRunner, type Task } from './tasks.ts'

/** What the parts of a `DurableDriver` share: the node's latest step, the work that waits, and whether the node has ended. */
export class DriverContext<C> {
  readonly scheduler: SchedulerLike
  readonly runner: TaskRunner
  /** Tasks that run before the next transaction. */
  readonly tasks = new Fifo<Task>()
  /** Chunks to restore, after the backlog. */
  readonly chunks = new Fifo<SnapshotChunk>()
  /** Takes the events for the reducer, once the node has started. */
  events!: Subscriber<Event>
  step!: Step
  failure: ErrorOptions | undefined
  stopped: Stopped | undefined

  constructor(
    readonly machine: DurableMachine<C, unknown, never, unknown>,
    readonly settings: EngineSettings & Reporting,
    nextTask: () => Task | undefined,
  ) {
    this.scheduler = settings.scheduler
    this.runner = new TaskRunner(nextTask, (error) => this.fail(error))
  }

  enqueue(task: Task): void {
    this.tasks.push(task)
    this.runner.wake()
  }

  fail(cause: unknown): void {
    this.failure ??= { cause }
    if (this.stopped === undefined) return this.events.error(cause)
    if (cause === this.stopped) return
    // The streams of a stopped node have ended, so only its log can report the error.
    this.settings.notices.report('machine-failed', messageOf(cause), cause)
  }
}
