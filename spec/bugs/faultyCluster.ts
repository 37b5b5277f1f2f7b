import { delayWhen, pipe, Subject, timer, VirtualTimeScheduler, type Subscription } from 'rxjs'
import { memory, memoryDisk } from '../../adapters/storage/memory.ts'
import { duplicate, loss, network, type Partition } from '../../adapters/transport/memory.ts'
import type { Millis, NodeId } from '../../lib/types.ts'
import type { RaftNode } from '../../operators/types/node.ts'
import { raft } from '../../operators/raft.ts'
import { seeded } from '../../testing/index.ts'
import { Pausable } from './pausable.ts'

type Words = readonly string[]
type Node = RaftNode<string, number, 'all', Words>

/** A write of one word, or a read of all words, with its times. */
export interface Operation {
  readonly word: string | undefined
  readonly from: Millis
  /** `undefined` without a response. */
  to: Millis | undefined
  /** Number of words when the operation took effect. */
  length: number | undefined
  /** Result of a read. */
  words: Words | undefined
}

export interface RunResult {
  readonly operations: readonly Operation[]
  /** The words that each server has applied at the end. */
  readonly logs: readonly Words[]
  readonly leaders: number
  readonly faults: Readonly<Record<'partition' | 'kill' | 'pause', number>>
}

const FAULTY_MS = 1_500
const QUIET_MS = 1_500

/** A state machine that appends words to a list. */
const list = {
  initial: [] as Words,
  apply: (words: Words, word: string) => [[...words, word], words.length + 1] as const,
  query: (words: Words) => words,
}

/** A server that can crash, restart and pause. Its disk stays. */
class Machine {
  readonly clock: Pausable
  readonly #disk = memoryDisk()
  #running: Subscription | undefined
  node: Node | undefined

  constructor(
    readonly id: NodeId,
    private readonly turmoil: FaultyCluster,
  ) {
    this.clock = new Pausable(turmoil.scheduler)
  }

  start(): void {
    if (this.node !== undefined) return
    const { turmoil, clock, id } = this
    this.node = raft({
      id,
      members: turmoil.ids,
      machine: list,
      storage: memory(this.#disk),
      transport: turmoil.net.join(id),
      electionTimeout: [30, 60],
      heartbeat: 10,
      random: turmoil.random,
      scheduler: clock,
      turnScheduler: clock,
    })
    this.node.role$.subscribe(({ role }) => (turmoil.leaders += role === 'leader' ? 1 : 0))
    turmoil.onNode(this.node)
    this.#running = this.node.connect()
  }

  kill(): void {
    this.node = undefined
    this.#running?.unsubscribe()
  }
}

class FaultyCluster {
  readonly scheduler = new VirtualTimeScheduler(undefined, FAULTY_MS + QUIET_MS)
  readonly random: () => number
  readonly ids: readonly NodeId[]
  readonly #partitions$ = new Subject<Partition>()
  readonly operations: Operation[] = []
  readonly faults = { partition: 0, kill: 0, pause: 0 }
  readonly net
  readonly machines: readonly Machine[]
  leaders = 0

  constructor(
    seed: number,
    readonly onNode: (node: Node) => void,
  ) {
    this.random = seeded(seed)
    this.ids = seed % 2 === 0 ? ['a', 'b', 'c'] : ['a', 'b', 'c', 'd', 'e']
    this.net = network({
      partitions$: this.#partitions$,
      scheduler: this.scheduler,
      link: (_, to) =>
        pipe(
          loss(0.02, () => (this.isWar ? this.random() : 1)),
          duplicate(0.02, this.random),
          delayWhen(() => timer(1 + this.below(4) + this.machine(to).clock.rest, this.scheduler)),
        ),
    })
    this.machines = this.ids.map((id) => new Machine(id, this))
  }

  get isWar(): boolean {
    return this.scheduler.now() < FAULTY_MS
  }

  below(limit: number): number {
    return Math.floor(this.random() * limit)
  }

  one(): Machine {
    return this.machines[this.below(this.machines.length)]!
  }

  machine(id: NodeId): Machine {
    return this.machines.find((machine) => machine.id === id)!
  }

  every(ms: Millis, act: () => void): void {
    for (let at = 100 + this.below(ms); at < FAULTY_MS; at += 1 + this.below(2 * ms)) {
      timer(at, this.scheduler).subscribe(act)
    }
  }

  partition(): void {
    this.faults.partition++
    const side = this.ids.filter(() => this.random() < 0.5)
    this.#partitions$.next(this.random() < 0.4 ? undefined : [side])
  }

  heal(): void {
    this.#partitions$.next(undefined)
    for (const machine of this.machines) machine.start()
  }

  kill(): void {
    this.faults.kill++
    const machine = this.one()
    machine.kill()
    timer(20 + this.below(100), this.scheduler).subscribe(() => machine.start())
  }

  pause(): void {
    this.faults.pause++
    this.one().clock.pause(20 + this.below(200))
  }

  /**
   * Sends a write or a read to a random server. Its times come from the clock of the world, not from that
   * of the server.
   */
  ask(word: string | undefined): void {
    const operation: Operation = {
      word,
      from: this.scheduler.now(),
      to: undefined,
      length: undefined,
      words: undefined,
    }
    this.operations.push(operation)
    const ended = (length: number): void => {
      operation.to = this.scheduler.now()
      operation.length = length
    }
    const { node } = this.one()
    const error = (): void => undefined
    if (word === undefined) {
      node?.query('all').subscribe({
        next: (words) => {
          operation.words = words
          ended(words.length)
        },
        error,
      })
    } else {
      node?.submit(word, { applied: ended, failed: error })
    }
  }
}

/**
 * Runs a cluster with partitions, crashes, pauses, and lost, duplicated and late messages, while clients
 * read and write. Then all faults end. The same seed gives the same run. `onNode` gets each node before it starts.
 */
export function runFaultyCluster(seed: number, onNode: (node: Node) => void = () => {}): RunResult {
  const world = new FaultyCluster(seed, onNode)
  for (const machine of world.machines) machine.start()
  world.every(60, () => world.partition())
  world.every(150, () => world.kill())
  world.every(120, () => world.pause())
  let count = 0
  world.every(6, () => world.ask(`w${++count}`))
  world.every(6, () => world.ask(undefined))
  timer(FAULTY_MS, world.scheduler).subscribe(() => {
    world.heal()
  })
  timer(FAULTY_MS + QUIET_MS - 100, world.scheduler).subscribe(() =>
    world.machines.forEach(({ node }, i) => {
      node!.submit(`last ${i}`, { applied: () => undefined, failed: () => undefined })
    }),
  )
  world.scheduler.flush()
  const logs = world.machines.map(({ node }) => node!.history(1).map(({ command }) => command))
  for (const machine of world.machines) machine.kill()
  const { operations, leaders, faults } = world
  return { operations, logs, leaders, faults }
}
