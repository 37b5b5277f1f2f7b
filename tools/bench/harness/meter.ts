import { Histogram } from './histogram.ts'

export interface Measurement {
  /** Applied commands per second. */
  readonly rate: number
  /** Latencies in ms. */
  readonly p50: number
  readonly p99: number
  readonly p999: number
  readonly max: number
  /** Seconds of CPU time that this process used per second. */
  readonly cpu: number
  /** Resident memory at the end, in bytes. */
  readonly rss: number
}

/** Counts applied commands between `begin` and `end`, and records the latency of some. */
export class Meter {
  readonly #latencies = new Histogram()
  #began = 0
  #cpu = process.cpuUsage()
  count = 0
  /** Whether each result submits another command. */
  isOn = true

  sample(ms: number): void {
    this.#latencies.record(ms)
  }

  begin(): void {
    this.#latencies.clear()
    this.count = 0
    this.#cpu = process.cpuUsage()
    this.#began = performance.now()
  }

  stop(): void {
    this.isOn = false
  }

  end(): Measurement {
    const seconds = (performance.now() - this.#began) / 1000
    const { user, system } = process.cpuUsage(this.#cpu)
    return {
      rate: this.count / seconds,
      p50: this.#latencies.percentile(0.5),
      p99: this.#latencies.percentile(0.99),
      p999: this.#latencies.percentile(0.999),
      max: this.#latencies.max,
      cpu: (user + system) / 1e6 / seconds,
      rss: process.memoryUsage.rss(),
    }
  }
}
