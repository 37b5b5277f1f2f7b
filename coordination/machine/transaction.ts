import type { Position } from 'rxraft'
import type { Change, Clock, Result, Topics } from '../protocol.ts'
import type { Counters, QueueRow, Tables } from './tables.ts'

const INITIAL: Counters = { clock: { now: 0, ticks: 0, timers: 0, wakeAt: Infinity }, fence: 0 }

export const countersOf = (tables: Tables): Counters => tables.counters.get([]) ?? INITIAL

/** Servers that differ soon hand out other fences, or set other timers. */
export function fingerprintOf(tables: Tables): string {
  const { clock, fence } = countersOf(tables)
  return `${fence}.${clock.timers}`
}

export const queueOf = (tables: Tables, name: string): Readonly<QueueRow> =>
  tables.queues.get([name]) ?? {
    name,
    lastId: 0,
    lastOrder: 0,
    completed: 0,
    isPaused: false,
    waiting: 0,
    blocked: 0,
    delayed: 0,
    running: 0,
    done: 0,
    failed: 0,
  }

export const hasWork = (queue: QueueRow): boolean => queue.waiting > 0 && !queue.isPaused

/** One command at work. Counters and queues change with every job, so `finish` writes them once. */
export class Transaction {
  clock: Clock
  #fence: number
  readonly #before: Counters
  readonly #changes: Change[] = []
  readonly #queues = new Map<string, { readonly before: QueueRow; readonly draft: QueueRow }>()

  constructor(
    readonly tables: Tables,
    readonly position: Position,
  ) {
    this.#before = countersOf(tables)
    this.clock = this.#before.clock
    this.#fence = this.#before.fence
  }

  /** Never below the index, so fences skip ahead with the log of a recovered cluster. */
  nextFence(): number {
    return (this.#fence = Math.max(this.#fence + 1, this.position.index))
  }

  /** Returns a queue that the caller may change in place. */
  queue(name: string): QueueRow {
    const known = this.#queues.get(name)
    if (known !== undefined) return known.draft
    const before = queueOf(this.tables, name)
    const draft = { ...before }
    this.#queues.set(name, { before, draft })
    return draft
  }

  publish<T extends keyof Topics>(type: T, name: string, detail: Topics[T]): void {
    this.#changes.push({ type, name, detail })
  }

  finish(value: Result['value']): Result {
    for (const { before, draft } of this.#queues.values()) {
      this.tables.queues.set([draft.name], draft)
      if (hasWork(draft) && !hasWork(before)) this.publish('queue', draft.name, true)
    }
    const { clock } = this
    const hasNewClock = clock !== this.#before.clock
    if (hasNewClock || this.#fence !== this.#before.fence) {
      this.tables.counters.set([], { clock, fence: this.#fence })
    }
    const result = this.#changes.length > 0 ? { value, changes: this.#changes } : { value }
    return hasNewClock ? { ...result, clock } : result
  }
}

/** Bytes of a command are a view of the log's memory, which a row must not keep alive. */
export const copyBytes = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes)
