import { setImmediate as nextTurn } from 'node:timers/promises'
import type { SchedulerAction, SchedulerLike, Subscription } from 'rxjs'
import { EventHeap, type Task } from '../../../extensions/testing/simulation/time/eventHeap.ts'
import { scheduleOn } from '../../../extensions/testing/simulation/time/scheduleOn.ts'

/** Virtual time for code with promises: they settle after each timer, as in Node.js. Work can take time too. */
export class Clock implements SchedulerLike {
  readonly #heap = new EventHeap()
  readonly #held = new Set<Promise<unknown>>()
  #now = 0

  /** With a second turn of the event loop after each timer, what a promise leaves to `setImmediate` takes no time either. */
  constructor(private readonly turns = 1) {}

  now(): number {
    return this.#now
  }

  /** Views run in slices by this clock, so their slices are the same in each run. */
  spend(ms: number): void {
    this.#now += ms
  }

  /** No virtual time passes until this work in real time has ended. */
  waitFor(work: Promise<unknown>): void {
    const ended: Promise<unknown> = Promise.allSettled([work]).then(() => this.#held.delete(ended))
    this.#held.add(ended)
  }

  after(delay: number, run: () => void): Task {
    return this.#heap.add(this.#now + delay, run)
  }

  cancel(task: Task): void {
    this.#heap.remove(task)
  }

  schedule<T>(
    work: (this: SchedulerAction<T>, state: T) => void,
    delay = 0,
    state?: T,
  ): Subscription {
    return scheduleOn(this, work, delay, state as T)
  }

  async runUntil(end: number): Promise<void> {
    for (await this.#settle(); (this.#heap.first?.at ?? Infinity) <= end; await this.#settle()) {
      const task = this.#heap.shift()!
      this.#now = Math.max(this.#now, task.at)
      task.run()
    }
  }

  async #settle(): Promise<void> {
    do {
      if (this.#held.size > 0) await Promise.all(this.#held)
      for (let turn = 0; turn < this.turns; turn++) await nextTurn()
    } while (this.#held.size > 0)
  }
}
