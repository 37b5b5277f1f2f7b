import type { Index } from '../../../lib/protocol/types.ts'

/** A caller asks as soon as it has its result, so a few turns of entries are enough. */
const REMEMBERED = 8_192

/** Remembers for each of the latest commands whether its reducer has returned another state. */
export class ChangedEntries {
  readonly #flags = new Uint8Array(REMEMBERED)

  set(index: Index, hasChanged: boolean): void {
    this.#flags[index % REMEMBERED] = hasChanged ? 1 : 0
  }

  has(index: Index): boolean {
    return this.#flags[index % REMEMBERED] === 1
  }
}
