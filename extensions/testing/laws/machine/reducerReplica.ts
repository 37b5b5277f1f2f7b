import type { DurableEntry, DurableResult } from '../../../../lib/types/durableMachine.ts'
import { withStamp } from '../../../../node/machines/reducer/clock.ts'
import { copyState } from '../../../../lib/support/copyState.ts'
import { Freezer } from '../../../../node/machines/reducer/freezer.ts'
import {
  isFrozenError,
  reducerOf,
  refuseChanges,
} from '../../../../node/machines/reducer/reducer.ts'
import { machineAt } from '../../../../node/machines/reducer/shapes.ts'
import { Place } from '../../../../node/streams/tracking/places.ts'
import { watchReads } from '../../../../node/streams/tracking/trial.ts'
import { withItems } from '../../../../lib/results/iterators.ts'
import { componentsOf } from '../../../../node/machines/manifests/fingerprints.ts'
import { fnv1a } from '../../../../lib/protocol/support/fnv1a.ts'
import type { Machine } from '../../../../lib/types/machine.ts'
import { stampFor, stateCodec, type Replica } from './replica.ts'
import { rulesOf } from '../../../../lib/support/commandRules.ts'
import type { ChangesTimers } from '../../../../node/machines/timers/touchedKeys.ts'
import { TimerCalls } from '../../../../node/machines/timers/timerCalls.ts'

/** Runs a reducer at its highest version. */
export class ReducerReplica<C> implements Replica<C> {
  #state: unknown
  readonly #freezer = new Freezer()

  constructor(readonly machine: Machine<unknown, C, unknown, unknown, unknown>) {
    this.#state = copyState(machine.initial)
    const context = withStamp({ index: 1, term: 1 }, stampFor(machine))
    for (let version = 1; version <= (machine.version ?? 0); version++) {
      if (machine.upgrade !== undefined)
        this.#state = machine.upgrade(this.#state, version, context)
    }
  }

  apply(entries: readonly DurableEntry<C>[]): (DurableResult<unknown> & ChangesTimers)[] {
    const reduce = refuseChanges(reducerOf(this.machine), () => true)
    const shared = { run: {}, version: this.machine.version ?? 0 }
    const calls = new TimerCalls(rulesOf(this.machine))
    return entries.map(({ command, ...position }) => {
      try {
        const context = withStamp({ ...position, ...shared }, stampFor(this.machine), calls)
        calls.begin(context)
        this.#freezer.freeze(this.#state)
        const [state, result] = reduce(this.#state, command, context)
        this.#state = state
        return { ok: true, result, timers: calls.end() }
      } catch (error) {
        // It would fail alike on every server, which no other law would show.
        if (isFrozenError(error)) throw error
        return { ok: false, error }
      }
    })
  }

  query(query: unknown): unknown {
    return this.machine.query?.(this.#state, query)
  }

  watch(query: unknown): () => boolean {
    const [root, woken] = [new Place(this.#state), new Set()]
    const read = (state: unknown) => this.machine.query?.(state, query)
    const watches = watchReads(root, query, read, withItems(read(this.#state)))
    return () => {
      root.advance(this.#state, woken)
      return watches !== undefined && woken.size === 0
    }
  }

  fingerprint(): number | string | undefined {
    const components = componentsOf(this.machine, this.#state)
    const ofParts = components.length > 0 ? fnv1a(components.join()) : undefined
    return this.machine.fingerprint?.(this.#state) ?? ofParts
  }

  async state(): Promise<unknown> {
    return (await this.snapshot()()).map((bytes) => stateCodec.decode(bytes))
  }

  snapshot(): () => Promise<Uint8Array[]> {
    const pieces = this.machine.snapshot?.(this.#state) ?? [this.#state]
    return async () => {
      const encoded: Uint8Array[] = []
      for await (const piece of pieces) encoded.push(stateCodec.encode(piece))
      return encoded
    }
  }

  restore(snapshot: readonly Uint8Array[]): void {
    const machine = machineAt(this.machine, this.machine.version ?? 0)
    this.#state = snapshot
      .map((bytes) => stateCodec.decode(bytes))
      .reduce(
        (state, piece) => (machine.restore ? machine.restore(state, piece) : piece),
        copyState(machine.initial),
      )
  }
}
