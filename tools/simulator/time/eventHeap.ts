import type { Millis } from '../../../lib/protocol/types.ts'

/** A scheduled event, made by {@link EventHeap.add}. */
export interface Task {
  readonly at: Millis
  readonly run: () => void
  /** Counts the tasks of a heap. At the same instant the lower number runs first. */
  readonly order: number
  /** Position in the heap; -1 after its removal. */
  position: number
}

/** Scheduled events, ordered by time and then by insertion. All operations take O(log n). */
export class EventHeap {
  readonly #tasks: Task[] = []
  #order = 0

  get size(): number {
    return this.#tasks.length
  }

  get first(): Task | undefined {
    return this.#tasks[0]
  }

  add(at: Millis, run: () => void): Task {
    const task: Task = { at, run, order: this.#order++, position: this.#tasks.length }
    this.#tasks.push(task)
    this.#siftUp(task)
    return task
  }

  /** Removes and returns the next event. */
  shift(): Task | undefined {
    const first = this.#tasks[0]
    if (first !== undefined) this.remove(first)
    return first
  }

  /** Removes a task, if it is still in the heap. */
  remove(task: Task): void {
    const { position } = task
    if (position < 0) return
    task.position = -1
    const last = this.#tasks.pop()!
    if (last === task) return
    this.#put(last, position)
    this.#siftUp(last)
    this.#siftDown(last)
  }

  #put(task: Task, position: number): void {
    task.position = position
    this.#tasks[position] = task
  }

  #siftUp(task: Task): void {
    let { position } = task
    while (position > 0) {
      const parent = this.#tasks[(position - 1) >> 1]!
      if (isBefore(parent, task)) break
      const above = parent.position
      this.#put(parent, position)
      position = above
    }
    this.#put(task, position)
  }

  #siftDown(task: Task): void {
    let { position } = task
    for (;;) {
      const left = this.#tasks[2 * position + 1]
      if (left === undefined) break
      const right = this.#tasks[2 * position + 2]
      const child = right !== undefined && isBefore(right, left) ? right : left
      if (isBefore(task, child)) break
      const below = child.position
      this.#put(child, position)
      position = below
    }
    this.#put(task, position)
  }
}

const isBefore = (a: Task, b: Task): boolean => a.at < b.at || (a.at === b.at && a.order < b.order)
