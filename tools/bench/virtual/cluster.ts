import { Subject } from 'rxjs'
import { bytes } from 'rxraft'
import { cluster as servers, VirtualClock } from 'rxraft/testing'
import { latency } from 'rxraft/transport/memory'
import { sum } from '../machine.ts'

const IDS = ['a', 'b', 'c']

const TIMEOUT_MS = 60_000

/** Three servers in virtual time with default timeouts. Messages take `oneWay` ms, disks no time. */
export class VirtualCluster {
  readonly clock = new VirtualClock()
  readonly #crash$ = new Subject<string>()
  readonly #servers
  readonly #running
  #leaders: readonly string[] = []

  constructor(oneWay: number, seed: number) {
    const { clock } = this
    this.#servers = servers({
      ids: IDS,
      machine: sum,
      shortcuts: true,
      codec: bytes,
      seed,
      crash$: this.#crash$,
      scheduler: clock,
      turnScheduler: clock,
      link: () => latency(oneWay, clock),
    })
    this.#running = this.#servers.connect()
    this.#running.add(this.#servers.leaders$.subscribe((leaders) => (this.#leaders = leaders)))
  }

  /** Returns the virtual ms until there is a leader. */
  elect(): number {
    return this.#until(() => this.#leaders.length > 0)
  }

  /** Crashes the leader, and returns the virtual ms until there is another one. */
  crashLeader(): number {
    const [crashed] = this.#leaders
    this.#crash$.next(crashed!)
    return this.#until(() => this.#leaders.some((id) => id !== crashed))
  }

  stop(): void {
    this.#running.unsubscribe()
  }

  #until(isOver: () => boolean): number {
    const began = this.clock.now()
    while (!isOver()) {
      const now = this.clock.now()
      if (now - began > TIMEOUT_MS) throw new Error(`no result within ${TIMEOUT_MS} virtual ms`)
      this.clock.runUntil(now + 1)
    }
    return this.clock.now() - began
  }
}
