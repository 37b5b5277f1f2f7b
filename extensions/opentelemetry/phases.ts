// Reads from the steps of the engine what a call waits for. Times are those of the node's clock.

import type { Attributes } from '@opentelemetry/api'
import type { Consistency, Step } from 'rxraft'

/** A phase without an end was still under way when its call ended. */
export type Phase = readonly [
  name: 'queue' | 'disk' | 'quorum' | 'machine',
  start: number | undefined,
  end: number | undefined,
]

/** Follows one call through the steps after its start. */
export interface Phases {
  onStep(step: Step): void
  /** The last phase ends with the call, at `end`. */
  list(end: number): readonly Phase[]
  readonly attributes: Attributes
}

/** The disk and the quorum work side by side, once a leader has the command. */
export class CommandPhases implements Phases {
  attributes: Attributes = {}
  #index: number | undefined
  #queuedAt: number | undefined
  /** The number of this server's save with the command. */
  #save: number | undefined
  #savedAt: number | undefined
  #committedAt: number | undefined

  constructor(private readonly start: number) {}

  /** Comes before the step that says so. Attempts that an election has undone count as time in the queue. */
  onQueued(index: number, term: number): void {
    this.#index = index
    this.attributes = { 'rxraft.index': index, 'rxraft.term': term }
    this.#queuedAt = this.#save = this.#savedAt = this.#committedAt = undefined
  }

  onStep({ at, state, events }: Step): void {
    if (this.#index === undefined) return
    if (this.#queuedAt === undefined) this.attributes['rxraft.role'] = state.role.type
    this.#queuedAt ??= at
    if (state.commitIndex >= this.#index) this.#committedAt ??= at
    if (state.log.lastIndex < this.#index) return
    const save = (this.#save ??= state.lastSave)
    if ((state.pendingSaves[0]?.sequence ?? Infinity) <= save) return
    // The engine can put off this event until the next one, so its own time counts.
    this.#savedAt ??= events.find((it) => it.type === 'saved' && it.sequence >= save)?.at ?? at
  }

  list(end: number): readonly Phase[] {
    return [
      ['queue', this.start, this.#queuedAt],
      ['disk', this.#queuedAt, this.#savedAt],
      ['quorum', this.#queuedAt, this.#committedAt],
      ['machine', this.#committedAt, end],
    ]
  }
}

/** All reads of a turn share one ticket: that of the next event `read`. */
export class ReadPhases implements Phases {
  readonly attributes: Attributes
  readonly #kind: string
  #ticket: number | undefined
  #sentAt: number | undefined
  #confirmedAt: number | undefined

  constructor(
    private readonly start: number,
    consistency: Consistency = 'linearizable',
  ) {
    const [kind = ''] =
      typeof consistency === 'string' ? [consistency] : Object.keys(consistency ?? {})
    this.#kind = kind
    this.attributes = { 'rxraft.consistency': kind }
  }

  onStep({ at, events, answers, state }: Step): void {
    if (this.#confirmedAt !== undefined || !['linearizable', 'within'].includes(this.#kind)) return
    for (const event of events) {
      if (this.#ticket !== undefined || event.type !== 'read' || event.at < this.start) continue
      this.#ticket = event.ticket
      this.#sentAt = event.at
      this.attributes['rxraft.role'] = state.role.type
    }
    const isOwn = ({ ticket }: { readonly ticket: number }): boolean => ticket === this.#ticket
    const answer = answers.find((it) => it.type.endsWith('readable') && isOwn(it))
    // The node asks again once it knows a leader.
    if (answer?.type === 'unreadable') this.#ticket = this.#sentAt = undefined
    else if (answer !== undefined || state.confirmedReads.some(isOwn)) this.#confirmedAt = at
  }

  list(end: number): readonly Phase[] {
    if (this.#kind !== 'linearizable' && this.#sentAt === undefined)
      return [['machine', this.start, end]]
    return [
      ['queue', this.start, this.#sentAt],
      ['quorum', this.#sentAt, this.#confirmedAt],
      ['machine', this.#confirmedAt, end],
    ]
  }
}
