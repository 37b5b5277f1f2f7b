import { setTimeout as sleep } from 'node:timers/promises'
import type { Command } from './application.ts'
import type { Effect, Pod } from './pod.ts'

/** Between two orders of one client. The outbox must keep up with all of them. */
const PAUSE_MS = 50
const MAX_BACKOFF_MS = 10_000
const CLIENTS = 3

/** An export of this length outlasts every grace period. */
export const ENDLESS_MS = 3_600_000

/** Sends orders and exports to the pods that a load balancer lists, and counts what comes of them. */
export class Traffic {
  readonly serving: Pod[] = []
  readonly orders: number[] = []
  /** How long each one takes, by its id. */
  readonly exports = new Map<number, number>()
  readonly failures: string[] = []
  readonly effects: Record<Effect, number[]> = { started: [], exported: [], mailed: [] }
  slowestCallMs = 0
  #calls = 0
  #clients: Promise<void>[] = []
  #isOver = false

  /** `lengthOf` gives the milliseconds of the nth export. Clients that back off pause longer after a slow call. */
  start(lengthOf: (n: number) => number, backsOff: boolean): void {
    const order = () => this.order(this.#next())
    let waiting: number | undefined
    const supply = async (): Promise<void> => {
      if (waiting !== undefined && !this.effects.started.includes(waiting)) return
      const [id, ms] = [this.exports.size, lengthOf(this.exports.size)]
      this.exports.set(id, ms)
      // An export whose call has failed may never start.
      waiting = (await this.#send(this.#next(), { type: 'export', id, ms })) ? id : undefined
    }
    this.#clients = [supply, ...Array<typeof order>(CLIENTS).fill(order)].map(async (call) => {
      while (!this.#isOver) {
        const begun = performance.now()
        await call()
        // On a busy host, a new pod could otherwise never catch up.
        const backoff = Math.min(MAX_BACKOFF_MS, 20 * (performance.now() - begun))
        await sleep(PAUSE_MS + (backsOff ? backoff : 0))
      }
    })
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#clients)
  }

  async order(pod: Pod, meanwhile?: () => Promise<void>): Promise<void> {
    const id = this.orders.length
    this.orders.push(id)
    await this.#send(pod, { type: 'order', id }, meanwhile)
  }

  #next(): Pod {
    return this.serving[this.#calls++ % this.serving.length]!
  }

  /** Returns whether the call succeeded. */
  async #send(pod: Pod, command: Command, meanwhile?: () => Promise<void>): Promise<boolean> {
    const begun = performance.now()
    const failure = await pod.send(command, meanwhile).then(() => undefined, String)
    if (failure !== undefined)
      this.failures.push(`${JSON.stringify(command)} at ${pod.settings.host}: ${failure}`)
    this.slowestCallMs = Math.max(this.slowestCallMs, Math.round(performance.now() - begun))
    return failure === undefined
  }
}
