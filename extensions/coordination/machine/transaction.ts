import type { Position } from 'rxraft'
import type { Change, Clock, QueueEvent, Result, Topics, Trouble } from '../protocol.ts'
import { SINCE, type Rule } from '../rules.ts'
import { callAfter, hasFewWorkers, workersToCall } from './calls.ts'
import type { Counters, QueueRow, Tables } from './tables.ts'

const INITIAL: Counters = { clock: { now: 0, ticks: 0, timers: 0, wakeAt: Infinity }, fence: 0 }

export const countersOf = (tables: Tables): Counters => tables.counters.get([]) ?? INITIAL

/** Servers that differ soon hand out other fences, or set other timers. */
export function fingerprintOf(tables: Tables): string {
  const { clock, fence, rules } = countersOf(tables)
  return `${fence}.${clock.timers}${rules === undefined ? '' : `.${rules}`}`
}

export const queueOf = (tables: Tables, name: string): Readonly<QueueRow> =>
  tables.queues.get([name]) ?? {
    name,
    lastId: countersOf(tables).lastDeletedId ?? 0,
    lastOrder: countersOf(tables).lastDeletedId ?? 0,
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

/** How many jobs `maxRunning` lets start. */
export const freeSlots = (
  { keptSlots }: Tables,
  { name, maxRunning, running }: QueueRow,
): number =>
  maxRunning === undefined
    ? Infinity
    : Math.max(0, maxRunning - running - keptSlots.scan([name], maxRunning).length)

const suspectsIn = ({ suspects = 0, isPaused }: QueueRow): number => (isPaused ? 0 : suspects)

export const hasOrdinaryWork = (queue: QueueRow): boolean =>
  !queue.isPaused && queue.waiting > suspectsIn(queue)

/** Workers wait for jobs, for suspects, or for the last suspect to go. */
function wakesWorkers(before: QueueRow, after: QueueRow): boolean {
  const [had, has] = [suspectsIn(before), suspectsIn(after)]
  return (hasOrdinaryWork(after) && !hasOrdinaryWork(before)) || has > had || (had > 0 && has === 0)
}

interface OpenQueue {
  readonly before: QueueRow
  /** It had no free slot before the command. */
  readonly wasAtLimit: boolean
  readonly draft: QueueRow
}

/** One command at work. Counters and queues change with every job, so `finish` writes them once. */
export class Transaction {
  clock: Clock
  /** `finish` adds the clock and the fence. */
  counters: Counters
  /** Jobs that this command has removed. */
  removedJobs = 0
  /** Jobs that `overtake` has read in this command. */
  overtakenJobs = 0
  #events: Map<string, QueueEvent[]> | undefined
  #troubles: Map<string, Trouble> | undefined
  #fence: number
  readonly #before: Counters
  readonly #changes: Change[] = []
  readonly #queues = new Map<string, OpenQueue>()

  constructor(
    readonly tables: Tables,
    readonly position: Position,
    readonly isInMemory = false,
  ) {
    this.counters = this.#before = countersOf(tables)
    this.clock = this.#before.clock
    this.#fence = this.#before.fence
  }

  /** False while servers that lack the rule may apply the same log. */
  allows(rule: Rule): boolean {
    return (this.counters.rules ?? 0) >= SINCE[rule]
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
    this.#queues.set(name, { before, draft, wasAtLimit: freeSlots(this.tables, before) === 0 })
    return draft
  }

  openQueues(): Iterable<OpenQueue> {
    return this.#queues.values()
  }

  deleteQueue({ name, lastOrder }: QueueRow): void {
    const lastDeletedId = Math.max(lastOrder, this.counters.lastDeletedId ?? 0)
    this.counters = { ...this.counters, lastDeletedId }
    this.#queues.delete(name)
    this.tables.queues.delete([name])
  }

  /** All events of a queue become one change. */
  publishEvent(name: string, event: QueueEvent): void {
    this.#events ??= new Map()
    const events = this.#events.get(name) ?? []
    if (events.push(event) > 1) return
    this.#events.set(name, events)
    this.publish('events', name, events)
  }

  publish<T extends keyof Topics>(type: T, name: string, detail: Topics[T]): void {
    this.#changes.push({ type, name, detail })
  }

  /** All troubles of one kind in a queue become one. */
  report(trouble: Omit<Trouble, 'count'>): void {
    const key = `${trouble.kind} ${trouble.queue}`
    this.#troubles ??= new Map()
    this.#troubles.set(key, { ...trouble, count: (this.#troubles.get(key)?.count ?? 0) + 1 })
  }

  /** The workers whose turn it is, if the others can sleep. */
  calledIn(queue: QueueRow): readonly string[] | undefined {
    return this.allows('callFewWorkers') || (this.allows('callWorkers') && !hasFewWorkers(queue))
      ? workersToCall(queue, () => freeSlots(this.tables, queue))
      : undefined
  }

  #wakeWorkers({ before, draft, wasAtLimit }: OpenQueue): void {
    const called = this.calledIn(draft)
    if (called ?? before.called) draft.called = called
    const haveSlept = wasAtLimit || before.called !== undefined
    const hasNewSlot = haveSlept && hasWork(draft) && freeSlots(this.tables, draft) > 0
    // Workers that wait for a suspect have left the line.
    const isForAll = called === undefined || suspectsIn(before) > 0
    const wakeUp =
      (isForAll && (hasNewSlot || wakesWorkers(before, draft))) ||
      callAfter(before, draft, this.allows('callFewWorkers'))
    if (wakeUp) this.publish('queue', draft.name, wakeUp)
  }

  finish(value: Result['value']): Result {
    for (const queue of this.#queues.values()) {
      this.#wakeWorkers(queue)
      this.tables.queues.set([queue.draft.name], queue.draft)
    }
    const { clock, counters } = this
    const hasNewClock = clock !== counters.clock
    if (hasNewClock || this.#fence !== counters.fence || counters !== this.#before) {
      this.tables.counters.set([], { ...counters, clock, fence: this.#fence })
    }
    const result: Writable<Result> = { value }
    if (this.#changes.length > 0) result.changes = this.#changes
    if (hasNewClock) result.clock = clock
    if (counters.rules !== undefined) result.rules = counters.rules
    if (this.#troubles !== undefined) result.troubles = [...this.#troubles.values()]
    return result
  }
}

export type Writable<T> = { -readonly [K in keyof T]: T[K] }

/** A command retries or removes about this many rows, so that none takes long. */
export const PORTION = 1000

/** Bytes of a command are a view of the log's memory, which a row must not keep alive. */
export const copyBytes = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes)
