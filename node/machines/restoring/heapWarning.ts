import type { Subscription } from 'rxjs'
import { bytesAfter } from '../../../lib/protocol/log.ts'
import type { State } from '../../../lib/protocol/state.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index, Millis } from '../../../lib/protocol/types.ts'
import type { Reporting } from '../../notices/notices.ts'
import { growthOf, type Sample } from './forecast.ts'
import type { HeapUse } from './heapUse.ts'

/** A start is in danger from this share of the heap on. */
const NEEDED = 0.92

/** Takes shares of the heap. The rest of the data may be unlike its beginning, so an early estimate has to be far too high. */
const isInDanger = (taken: number, estimate: number): boolean =>
  taken >= 0.7 && estimate >= NEEDED + 2 * Math.max(0, 0.88 - taken)

/** The advice is this many times the need, and is repeated only when that has grown as much. */
const MARGIN = 1.4

/** A slice of a replay is judged by itself once it has applied so many entries, and has added this share of the heap. */
const LONG_SLICE = { entries: 16, share: 0.15 }
const LOOK_INTERVAL: Millis = 5

const MIB = 2 ** 20

/** The restore of one snapshot, or the replay of the log. */
interface Phase {
  /** The snapshot's last entry. */
  readonly snapshot: Index | undefined
  readonly isDropped: boolean
  /** Bytes of data. */
  done: number
  lowest: Sample
  latest: Sample | undefined
  /** A collection that began before a drop still counts the old state. */
  isBlurred: boolean
}

/** Says how much heap a restore or a replay needs, before it runs out. Costs nothing once the server has caught up. */
export class HeapWarning {
  #phase: Phase | undefined
  #state: State | undefined
  #size: number | undefined
  #collections: Subscription | undefined
  #reported = 0
  /** Set only during a replay. Call it before each command. */
  onEntry: ((index: Index) => void) | undefined

  constructor(
    private readonly heap: HeapUse,
    private readonly notices: Reporting['notices'],
  ) {}

  onStep({ state, events, restore }: Step): void {
    const { restoring, latestBytes, isStateDropped = false } = state.snapshots
    if (restoring === undefined && state.catchUp === 'done') return this.end()
    const isReplaying = this.#phase !== undefined && this.#phase.snapshot === undefined
    const before = isReplaying ? this.#state! : state
    this.#state = state
    if (restore?.offset === 0) this.#size = latestBytes || sizeIn(events, state)
    const phase = this.#enter(restoring?.meta.index, isStateDropped)
    phase.done =
      restoring?.end ??
      phase.done +
        bytesAfter(state.log, before.appliedIndex) -
        bytesAfter(state.log, state.appliedIndex)
    this.onEntry = restoring ? undefined : this.#watchSlice(state)
    this.#check(phase, state)
  }

  /** One batch can fill a heap, and neither a step nor the news of a collection comes before its end. */
  #watchSlice({ appliedIndex, log }: State): (index: Index) => void {
    const before = this.heap.lasting()
    let due: Millis = 0
    return (index) => {
      const entries = index - appliedIndex
      if (entries < LONG_SLICE.entries || performance.now() < due) return
      due = performance.now() + LOOK_INTERVAL
      const { limit } = this.heap
      const grown = this.heap.lasting() - before
      if (grown < LONG_SLICE.share * limit) return
      const taken = this.heap.used()
      const estimate = taken + (grown / entries) * (log.lastIndex - index)
      if (isInDanger(taken / limit, estimate / limit)) this.#warn(estimate, 0)
    }
  }

  end(): void {
    this.#collections?.unsubscribe()
    this.#collections = this.#phase = this.#state = this.onEntry = undefined
    this.#reported = 0
  }

  #enter(snapshot: Index | undefined, isDropped: boolean): Phase {
    const phase = this.#phase
    if (phase && phase.snapshot === snapshot && phase.isDropped === isDropped) return phase
    this.#collections ??= this.heap.collected$.subscribe(() => this.#onCollected())
    const lowest = { done: 0, heap: this.heap.used() }
    const start = { done: 0, lowest, latest: undefined, isBlurred: isDropped }
    return (this.#phase = { snapshot, isDropped, ...start })
  }

  #onCollected(): void {
    const phase = this.#phase!
    if (phase.isBlurred) return void (phase.isBlurred = false)
    phase.latest = { done: phase.done, heap: this.heap.lasting() }
    if (phase.latest.heap < phase.lowest.heap) phase.lowest = phase.latest
    this.#check(phase, this.#state!)
  }

  #check(phase: Phase, { appliedIndex }: State): void {
    const { lowest, latest, done, snapshot, isDropped } = phase
    // An old state is dropped before the heap runs out.
    if (latest === undefined || (snapshot !== undefined && appliedIndex > 0 && !isDropped)) return
    const { limit } = this.heap
    // All that a snapshot has taken so far is a bound, where a single sample tells no growth.
    const bound = snapshot === undefined || latest.done === 0 ? 0 : latest.heap / latest.done
    const growth = lowest === latest ? bound : growthOf({ lowest, latest }, limit)
    const taken = Math.min(this.heap.used(), latest.heap + growth * (done - latest.done))
    const estimate = taken + growth * this.#left().own
    if (isInDanger(taken / limit, estimate / limit)) this.#warn(taken, growth)
  }

  /** Bytes of data that remain in this phase, and in the log after it. */
  #left(): { readonly own: number; readonly later: number } {
    const { log, appliedIndex } = this.#state!
    const { snapshot, done } = this.#phase!
    if (snapshot === undefined) return { own: bytesAfter(log, appliedIndex), later: 0 }
    // A storage of an application may not tell the size.
    return { own: Math.max(0, (this.#size ?? 2 * done) - done), later: bytesAfter(log, snapshot) }
  }

  #warn(taken: number, growth: number): void {
    const { own, later } = this.#left()
    const need = (taken + growth * (own + later)) / NEEDED
    if (need < MARGIN * this.#reported) return
    this.#reported = need
    const { snapshot } = this.#phase!
    const work =
      snapshot === undefined ? 'replay its log' : `restore the snapshot of entry ${snapshot}`
    const advice = 32 * Math.ceil((MARGIN * need) / MIB / 32)
    this.notices.report(
      'heap-too-small',
      `this server may run out of memory: to ${work} it needs a heap of about ${Math.ceil(need / MIB)} MiB, and has ${Math.round(this.heap.limit / MIB)}. ` +
        `Start it with --max-old-space-size=${advice}, and give its container more than that`,
    )
  }
}

const sizeIn = (events: Step['events'], { config }: State): number | undefined =>
  events.flatMap((it) => (it.type === 'chunkRead' && it.reader === config.id ? [it.size] : []))[0]
