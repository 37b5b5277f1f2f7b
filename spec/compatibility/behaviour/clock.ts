import { setImmediate as nextTurn } from 'node:timers/promises'
import type { SchedulerAction, SchedulerLike, Subscription } from 'rxjs'
import { EventHeap, type Task } from '../../../extensions/testing/simulation/time/eventHeap.ts'
import { scheduleOn } from '../../../extensions/testing/simulation/time/scheduleOn.ts'

/** Virtual time for code with promises: they settle after each timer, as in Node.js. Work can take time too. */
export class Clock implements SchedulerLike {
  readonly #heap = new EventHeap()
  #now = 0

  now(): number {
    return this.#now
  }

  /** Views run in slices by this clock, so their slices are the same in each run. */
  spend(ms: number): void {
    this.#now += ms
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
    for (await nextTurn(); (this.#heap.first?.at ?? Infinity) <= end; await nextTurn()) {
      const task = this.#heap.shift()!
      this.#now = Math.max(this.#now, task.at)
      task.run()
    }
  }
}
