import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import { store, type Contents, type StoreMachine } from './store.ts'

/** Content of a state machine after the entries through `index`. */
export interface StoreState {
  readonly index: Index
  readonly contents: Contents
}

/** The store of one incarnation, which reports its state to the checkers. */
export class ObservedStore {
  /** The restored state, until it was reported. */
  #restored: Contents | undefined
  /** The state before the first command after a snapshot, until it was reported. */
  #resumed: StoreState | undefined
  #isRestored = false

  /** Returns the state machine of a node. Snapshots have `paddingBytes` more bytes. */
  machine(ballast: number): StoreMachine {
    return {
      ...store,
      apply: (contents, command, context) => {
        if (this.#isRestored) this.#resumed = { index: context.index - 1, contents }
        this.#isRestored = false
        return store.apply(contents, command, context)
      },
      *snapshot(contents) {
        yield* store.snapshot!(contents) as Iterable<unknown>
        for (let left = ballast; left > 0; left -= PADDING.length) yield PADDING.subarray(0, left)
      },
      restore: (contents, piece) => {
        this.#isRestored = true
        this.#restored = piece instanceof Uint8Array ? contents : store.restore!(contents, piece)
        return this.#restored
      },
    }
  }

  /** Returns a state that the checkers have not seen: after a snapshot, and before the next command. */
  stateToReport({ restore, applied }: Step): StoreState | undefined {
    if (restore?.isLast === true && this.#restored !== undefined) {
      return { index: restore.mark.index, contents: this.#restored }
    }
    const last = applied.at(-1)?.batch
    if (this.#resumed === undefined || last === undefined) return undefined
    // The machine may have applied commands that the engine has not reported yet.
    if (last.index + last.count - 1 < this.#resumed.index) return undefined
    const resumed = this.#resumed
    this.#resumed = undefined
    return resumed
  }
}

/** 64 KiB without repetitions, so that compression does not matter. */
const PADDING = new Uint8Array(Uint32Array.from({ length: 16_384 }, (_, i) => i).buffer)
