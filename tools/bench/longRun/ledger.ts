import { addsJob, FIRING_MS, rowOf, SCHEDULES, type Effect, type Totals } from './workload.ts'

type Outcome = 'acknowledged' | 'refused' | 'unknown'
type Rows = readonly (readonly [key: number, Totals])[]
type Counts = Readonly<Record<string, number>>

/** Records what the pages were told and what the handlers did, outside the replicas, and compares both with the state. */
export class Ledger {
  readonly #outcomes = new Map<number, Outcome>()
  /** The index of each delivery, by write. */
  readonly #deliveries = new Map<number, number[]>()
  readonly #jobs: number[] = []
  /** The due time of each run, by schedule. */
  readonly #firings = new Map(SCHEDULES.map((name) => [name, [] as number[]]))
  readonly #errors: Record<string, number> = {}

  progress(): Counts {
    return { writes: this.#outcomes.size, delivered: this.#deliveries.size }
  }

  async onWrite(write: number, saved: Promise<unknown>): Promise<void> {
    try {
      await saved
      this.#outcomes.set(write, 'acknowledged')
    } catch (error) {
      const isRefused = (error as { outcome?: string }).outcome === 'none'
      this.#outcomes.set(write, isRefused ? 'refused' : 'unknown')
      this.#countError('writes', error)
    }
  }

  onViewError(error: unknown): void {
    this.#countError('views', error)
  }

  onEffect(effect: Effect): void {
    if (effect.type === 'job') this.#jobs.push(effect.write)
    else if (effect.type === 'firing') this.#firings.get(effect.name)!.push(effect.due)
    else {
      const earlier = this.#deliveries.get(effect.write) ?? []
      this.#deliveries.set(effect.write, [...earlier, effect.index])
    }
  }

  /** Handlers run at least once, so a repeat is no violation. */
  counts(): Counts {
    const [deliveries, firings] = [[...this.#deliveries.values()], [...this.#firings.values()]]
    return {
      'acknowledged writes': this.#writesThatAre('acknowledged').length,
      'refused writes': this.#writesThatAre('refused').length,
      'writes of unknown outcome': this.#writesThatAre('unknown').length,
      deliveries: deliveries.length,
      'repeated deliveries': sum(deliveries.map(repeats)),
      jobs: distinct(this.#jobs),
      'repeated jobs': repeats(this.#jobs),
      firings: sum(firings.map(distinct)),
      'repeated firings': sum(firings.map(repeats)),
      ...this.#errors,
    }
  }

  /** All are 0 once the handlers have caught up. The schedules were in force between the times `from` and `to`. */
  violations(states: readonly Rows[], from: number, to: number): Counts {
    const isApplied = (write: number) => this.#deliveries.has(write)
    const [applied, jobs] = [[...this.#deliveries.keys()], new Set(this.#jobs)]
    return {
      'lost writes': count(this.#writesThatAre('acknowledged'), (write) => !isApplied(write)),
      'refused, but applied': count(this.#writesThatAre('refused'), isApplied),
      'applied twice': count(this.#deliveries.values(), (indexes) => distinct(indexes) > 1),
      'wrong rows': sum(states.map((rows) => wrongRows(rows, applied))),
      'lost jobs': count(applied, (write) => addsJob(write) && !jobs.has(write)),
      'jobs without a write': count(jobs, (write) => !isApplied(write)),
      'lost firings': sum([...this.#firings.values()].map((dues) => lostFirings(dues, from, to))),
    }
  }

  #writesThatAre(wanted: Outcome): number[] {
    return [...this.#outcomes].filter(([, outcome]) => outcome === wanted).map(([write]) => write)
  }

  #countError(calls: string, error: unknown): void {
    const name = `${calls} with ${(error as { code?: string }).code ?? String(error)}`
    this.#errors[name] = (this.#errors[name] ?? 0) + 1
  }
}

function wrongRows(rows: Rows, applied: readonly number[]): number {
  const rest = new Map<number, Totals>(rows)
  for (const write of applied) {
    const totals = rest.get(rowOf(write)) ?? { count: 0, sum: 0 }
    rest.set(rowOf(write), { count: totals.count - 1, sum: totals.sum - write })
  }
  return count(rest.values(), (totals) => totals.count !== 0 || totals.sum !== 0)
}

/** Each whole period has one due time. */
function lostFirings(dues: readonly number[], from: number, to: number): number {
  const fired = new Set(dues.map((due) => Math.floor((due - from) / FIRING_MS)))
  const periods = Array(Math.floor((to - from) / FIRING_MS)).keys()
  return count(periods, (period) => !fired.has(period))
}

const count = <T>(values: Iterable<T>, matches: (value: T) => boolean): number =>
  [...values].filter(matches).length
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)
const distinct = (values: readonly number[]): number => new Set(values).size
const repeats = (values: readonly number[]): number => values.length - distinct(values)
