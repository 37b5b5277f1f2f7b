import { defer, finalize, noop, Subscription } from 'rxjs'
import { assertOption } from '../../../lib/options/values.ts'
import { messageOf } from '../../../lib/protocol/errors.ts'
import { captureContext } from '../../../lib/support/asyncContext.ts'
import { monotonicScheduler as scheduler } from '../../../lib/support/monotonic.ts'
import type { StopTask } from '../../../lib/types/node.ts'
import { sparingIdleConnections } from '../../../node/stop/closingServer.ts'
import { titlesOf } from '../../../node/stop/taskTitles.ts'
import { endOf, type TaskKind } from '../../../node/stop/work.ts'
import type { Turn } from '../link/shapes.ts'
import type { Life } from './life.ts'
import { handled } from './turns.ts'

/** The tasks of `onStop`. Each lock and each job has one, so the node hears of them only once it stops. */
export class StopTasks {
  isStopping = false
  readonly #waiting = new Map<Subscription, () => void>()
  readonly #stopping: Subscription

  constructor(private readonly life: Life) {
    life.isStopping = () => this.isStopping
    const handling = { title: '', handle: () => this.beginAll() }
    this.#stopping = handled(life, life.stream<Turn<null>>('stopping$'), handling).subscribe({
      error: noop,
    })
  }

  /** A stopping node accepts calls until it has heard of all tasks. */
  beginAll(): void {
    if (this.isStopping) return
    this.isStopping = true
    for (const begin of this.#waiting.values()) begin()
    this.#stopping.unsubscribe()
  }

  add(task: StopTask): Subscription {
    assertOption('the task of onStop', task, typeof task === 'function', 'a function')
    const registration = new Subscription(() => this.#waiting.delete(registration))
    const begin = (): void => this.#begin(registration, task)
    if (this.isStopping) begin()
    else {
      const inContext = captureContext()
      this.#waiting.set(registration, () => inContext(begin, undefined))
    }
    return registration
  }

  #begin(registration: Subscription, task: StopTask): void {
    const { life } = this
    const controller = new AbortController()
    const abort = (): void => controller.abort()
    registration.add(life.ending$.subscribe(abort))
    const title = titlesOf([task])
    const begun = { kind: 'observable' as TaskKind }
    const call = () => sparingIdleConnections(() => task(controller.signal), scheduler)
    const end$ = defer(() => endOf(call(), begun, scheduler)).pipe(
      finalize(() => registration.unsubscribe()),
    )
    const error = (cause: unknown): void =>
      life.report(
        'stop-cut-short',
        `the node stops, but could not finish ${title}: ${messageOf(cause)}`,
      )
    registration.add(end$.subscribe({ error }))
    if (registration.closed) return
    registration.add(life.stream('task', title, begun.kind).subscribe({ next: abort, error: noop }))
  }
}
