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

  /** `lengthOf` gives the milliseconds of the nth export. */
  start(lengthOf: (n: number) => number): void {
    const order = () => this.order(this.#next())
    const supply = async (): Promise<void> => {
      if (this.exports.size > new Set(this.effects.started).size) return
      const [id, ms] = [this.exports.size, lengthOf(this.exports.size)]
      this.exports.set(id, ms)
      await this.#send(this.#next(), { type: 'export', id, ms })
    }
    this.#clients = [supply, ...Array<typeof order>(CLIENTS).fill(order)].map(async (call) => {
      while (!this.#isOver) {
        const begun = performance.now()
        await call()
        // On a busy host, a new pod could otherwise never catch up.
        await sleep(PAUSE_MS + Math.min(MAX_BACKOFF_MS, 20 * (performance.now() - begun)))
      }
    })
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#clients)
  }

  order(pod: Pod, meanwhile?: () => Promise<void>): Promise<void> {
    const id = this.orders.length
    this.orders.push(id)
    return this.#send(pod, { type: 'order', id }, meanwhile)
  }

  #next(): Pod {
    return this.serving[this.#calls++ % this.serving.length]!
  }

  async #send(pod: Pod, command: Command, meanwhile?: () => Promise<void>): Promise<void> {
    const begun = performance.now()
    await pod.send(command, meanwhile).catch((error: unknown) => {
      this.failures.push(`${JSON.stringify(command)} at ${pod.settings.host}: ${String(error)}`)
    })
    this.slowestCallMs = Math.max(this.slowestCallMs, Math.round(performance.now() - begun))
  }
}
