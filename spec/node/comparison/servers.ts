import { identity, type Observable } from 'rxjs'
import {
  Diverged,
  type Machine,
  type RaftNode,
  type RaftOptions,
  type Status,
  type Storage,
} from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { seeded } from 'rxraft/testing'
import type { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'

type Command = number | string
export type Sum = Machine<number, Command, number, null, number>
type Options = Partial<RaftOptions<number, Command, number, null, number>>

export const repaired: Sum = {
  initial: 0,
  apply: (sum, by) => [sum + Number(by), sum + Number(by)],
  query: (sum) => sum,
}

const BUG = new TypeError('a bug')

/** Throws on the commands that `isRefused` picks. */
export const refusing = (isRefused: (by: Command) => boolean): Sum => ({
  ...repaired,
  apply: (sum, by, context) => {
    if (isRefused(by)) throw BUG
    return repaired.apply(sum, by, context)
  },
})

export const buggy = refusing((by) => typeof by === 'string')

/** Servers in virtual time, each with a release of its own. `a` leads at first. */
export class Servers {
  readonly #cluster = new VirtualCluster<number, Command, number, null, number>({
    link: () => identity,
  })
  readonly nodes: Record<string, RaftNode<Command, number, null, number>> = {}
  /** Each with its server, such as `a diverged`. */
  readonly notices: string[] = []
  readonly #random = seeded(1)
  readonly #storages: ReadonlyMap<string, Storage>

  constructor(
    machine: Sum,
    private readonly options: Options = {},
    storage = (_clock: VirtualClock) => memory(),
  ) {
    this.#storages = new Map([...'abc'].map((id) => [id, storage(this.#cluster.clock)]))
    this.#cluster.failures$.subscribe(({ error }) => {
      if (!(error instanceof Diverged)) throw error
    })
    this.start(machine, ...(options.members ?? 'abc'))
  }

  start(machine: Sum, ...ids: string[]): void {
    this.#launch(machine, ids, {})
  }

  /** Goes on even if the voters contradict its state. */
  startAnyway(machine: Sum, id: string): void {
    this.#launch(machine, [id], { acceptLossUpTo: 1 })
  }

  #launch(machine: Sum, ids: readonly string[], options: Options): void {
    for (const id of ids) {
      this.nodes[id] = this.#cluster.restart(id, {
        members: [...'abc'],
        machine,
        storage: this.#storages.get(id)!,
        random: this.#random,
        priorities: { a: 9 },
        forward: true,
        strict: false,
        log: ({ code }) => this.notices.push(`${id} ${code}`),
        ...this.options,
        ...options,
      })
    }
    this.advance()
  }

  stop = this.#cluster.crash
  settle = this.#cluster.settle
  advance = (ms = 1_000) => this.#cluster.pass(ms)

  /** Returns the last value or the error of a call, after some time. */
  finish(call$: Observable<unknown>, ms?: number): unknown {
    let last: unknown
    const keep = (value: unknown) => (last = value)
    const call = call$.subscribe({ next: keep, error: keep })
    this.advance(ms)
    call.unsubscribe()
    return last
  }

  apply = (command: Command, id = 'a') => this.finish(this.nodes[id]!.propose(command))
  read = (id: string) => this.finish(this.nodes[id]!.query(null), 10)
  readAll = () => Object.keys(this.nodes).map(this.read)
  status = (id: string) => this.finish(this.nodes[id]!.status$, 0) as Status
  repair = (id: string, from: string) => this.finish(this.nodes[id]!.repair({ from }), 1_500)
}
