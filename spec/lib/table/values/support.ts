import type { Observable } from 'rxjs'
import { memory } from '../../../../adapters/storage/memory.ts'
import { network } from '../../../../adapters/transport/memory.ts'
import { VirtualClock } from '../../../../tools/simulator/time/virtualClock.ts'
import { TABLE } from '../../../../lib/protocol/support/tableMark.ts'
import { Table } from '../../../../lib/table/index.ts'
import type { TableInternals } from '../../../../lib/table/table.ts'
import type { Machine } from '../../../../lib/types/machine.ts'
import { raft } from '../../../../node/raft.ts'

export type Cases = Readonly<Record<string, () => void | Promise<void>>>

/** Makes one case of each row of a table. */
export const eachOf = <T>(
  rows: Readonly<Record<string, T>>,
  name: string,
  run: (row: T) => void | Promise<void>,
): Cases =>
  Object.fromEntries(
    Object.entries(rows).map(([label, row]) => [name.replace('%s', label), () => run(row)]),
  )

export type Numbered = Table<number, { readonly n: number }>

export const numbered = (length: number): Numbered =>
  Table.from(Array.from({ length }, (_, n) => [n, { n }]))

/** Counts the rows that are read from these tables by key or in order. */
export function countReads(...tables: readonly object[]): { count: number } {
  const reads = { count: 0 }
  for (const table of tables) {
    const { tree } = (table as { [TABLE]: TableInternals })[TABLE]
    const [get, entries] = [tree.get.bind(tree), tree.entries.bind(tree)]
    tree.get = (key) => (reads.count++, get(key))
    tree.entries = function* (lowest) {
      for (const entry of entries(lowest)) yield (reads.count++, entry)
    }
  }
  return reads
}

/** Collects the values of a stream, and then its error. */
export function collect<T>(values$: Observable<T>): (T | Error)[] {
  const seen: (T | Error)[] = []
  values$.subscribe({
    next: (value) => seen.push(value),
    error: (error: unknown) => seen.push(error as Error),
  })
  return seen
}

type AnyMachine = Machine<unknown, unknown, unknown, unknown, unknown>

/** One server in virtual time. */
export class Server {
  readonly #clock = new VirtualClock()
  readonly #storage = memory()
  #running: { unsubscribe(): void } | undefined
  node!: ReturnType<typeof raft<unknown, unknown, unknown, unknown, unknown>>

  constructor(private readonly machine: object) {
    this.restart()
  }

  restart(): void {
    this.#running?.unsubscribe()
    const scheduler = this.#clock
    this.node = raft({
      id: 'a',
      members: ['a'],
      machine: this.machine as AnyMachine,
      storage: this.#storage,
      transport: network({ scheduler }).join('a'),
      scheduler,
      turnScheduler: scheduler,
      log: false,
    })
    this.#running = this.node.connect()
    this.pass(5_000)
  }

  pass(ms = 100): void {
    this.#clock.runUntil(this.#clock.now() + ms)
  }

  /** Returns the last value of a call, or its error. */
  last<T>(call$: Observable<T>): T | Error {
    const seen = collect(call$)
    this.pass()
    return seen.at(-1)!
  }

  /** Returns a function that sends the same request each time, and returns its result or its error. */
  request(command: unknown): () => unknown {
    const request = { session: this.last(this.node.session()) as never, sequence: 0 }
    return () => {
      const step = this.last(this.node.propose(command, { request }))
      return 'result' in step ? step.result : step
    }
  }

  /** The restart then finds nothing in the log to replay. */
  restore(): void {
    this.last(this.node.snapshot())
    this.restart()
  }
}
