import { setImmediate as nextTurn } from 'node:timers/promises'
import { isPromise } from 'node:util/types'
import { VirtualClock } from '../../tools/simulator/time/virtualClock.ts'

const STEP_MS = 10
const LIMIT_MS = 30_000

/** Virtual time that stands still while a real database works, so the speed of the disk changes no outcome. */
export class VirtualTime {
  readonly clock = new VirtualClock()
  readonly #pending = new Set<Promise<unknown>>()

  /** Makes time wait for the promises of a machine, and for those of its snapshots. */
  watch<T>(machine: T): T {
    const members = machine as Record<string, unknown>
    for (const [name, member] of Object.entries(members)) {
      if (typeof member !== 'function') continue
      members[name] = (...args: unknown[]) => {
        const result: unknown = member.apply(machine, args)
        if (!isPromise(result)) return result
        const watched = name === 'snapshot' ? result.then((copy) => this.watch(copy)) : result
        const settled = Promise.allSettled([watched])
        void settled.then(() => this.#pending.delete(settled))
        this.#pending.add(settled)
        return watched
      }
    }
    return machine
  }

  /** Resolves when no database works. */
  async rest(): Promise<void> {
    do {
      await Promise.all(this.#pending)
      await nextTurn()
    } while (this.#pending.size > 0)
  }

  async until(isReached: () => boolean, what: string): Promise<void> {
    const deadline = this.clock.now() + LIMIT_MS
    for (await this.rest(); !isReached(); await this.rest()) {
      if (this.clock.now() >= deadline) throw new Error(`waited in vain for ${what}`)
      this.clock.runUntil(this.clock.now() + STEP_MS)
    }
  }

  pass(ms: number): Promise<void> {
    const end = this.clock.now() + ms
    return this.until(() => this.clock.now() >= end, `${ms} ms`)
  }

  async settle<T>(promise: Promise<T>, what: string): Promise<T> {
    let isSettled = false
    void Promise.allSettled([promise]).then(() => (isSettled = true))
    await this.until(() => isSettled, what)
    return promise
  }
}
