import { memory } from '../../../../adapters/storage/memory.ts'
import { network } from '../../../../adapters/transport/memory.ts'
import { pack } from '../../../../lib/protocol/batch.ts'
import type { Event } from '../../../../lib/protocol/events.ts'
import { initialState, type State } from '../../../../lib/protocol/state.ts'
import { reduce } from '../../../../lib/protocol/step.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'
import { resolveSettings } from '../../../../lib/options/settings.ts'
import { commands } from '../../harness/load.ts'
import { sum } from '../../machine.ts'

const IDS = ['a', 'b', 'c']
const NEVER = 2 ** 40

/** Three reducers that exchange messages directly. Saves, deliveries and commands succeed at once. */
export class Reducers {
  readonly #states = new Map<string, State>()
  readonly #inbox: (readonly [to: string, event: Event])[] = []
  #ticket = 0
  #at = 0
  /** Number of calls of a reducer. */
  steps = 0

  constructor() {
    const adapters = { storage: memory(), transport: network().join('a') }
    const endless = { snapshotEntries: NEVER, snapshotBytes: NEVER }
    for (const id of IDS) {
      const { protocol } = resolveSettings({
        id,
        members: IDS,
        machine: sum,
        ...adapters,
        ...endless,
      })
      this.#states.set(id, initialState(protocol))
      const nothing = { type: 'restored', term: 0, vote: undefined, batches: [] } as const
      this.#inbox.push([id, { ...nothing, at: 0 }])
    }
    this.#settle()
    this.#at = 1000
    this.#inbox.push(['a', { type: 'electionTimeout', at: this.#at }])
    this.#settle()
  }

  /** The leader's commit index. */
  get committed(): number {
    return this.#states.get('a')!.commitIndex
  }

  /** Proposes a batch, and runs until no message is left. */
  propose({ count, bytes }: Packed): void {
    this.#at += 1
    const event = { type: 'proposed', kind: 'command', count, bytes, at: this.#at } as const
    this.#inbox.push(['a', { ...event, ticket: this.#ticket++ }])
    this.#settle()
  }

  #settle(): void {
    for (let next = this.#inbox.shift(); next !== undefined; next = this.#inbox.shift()) {
      const [id, event] = next
      const step = reduce(this.#states.get(id)!, [event])
      this.steps++
      this.#states.set(id, step.state)
      this.#answer(id, step)
    }
  }

  #answer(id: string, { save, send, committed }: Step): void {
    const at = this.#at
    if (save !== undefined) {
      const { sequence, term } = save
      this.#inbox.push([id, { type: 'saved', at, sequence, term }])
    }
    for (const envelope of send) this.#inbox.push([envelope.to, { type: 'received', at, envelope }])
    const last = committed.at(-1)
    if (last === undefined) return
    const batches = committed.map((batch) => ({ batch, results: [] }))
    const index = last.index + last.count - 1
    this.#inbox.push([id, { type: 'applied', at, index, batches }])
  }
}

export interface Packed {
  readonly count: number
  readonly bytes: Uint8Array
}

/** Packs `count` commands of 64 bytes, as the engine packs the proposals of a turn. */
export const packed = (count: number): Packed => ({ count, bytes: pack(commands(count)) })
