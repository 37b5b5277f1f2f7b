import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import { propose } from '../../../operators/propose.ts'
import { streamCommands } from '../checkers/clients/orderedStreams.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import type { SimulatedCluster } from '../simulatedCluster.ts'

/** Probability that a run has streams. */
const PROBABILITY = 0.5
/** Average time between the starts of two streams, in virtual ms. */
const DEFAULT_INTERVAL_MS: Millis = 1_000
/** Most commands of a stream, and how many of them are in flight. */
const [MAX_COMMANDS, IN_FLIGHT] = [60, 8]

/** Starts streams of numbered commands until `end`. The operator `propose` sends each stream to one server. */
export class Streams {
  readonly #chance: Prng
  readonly #every: Millis
  readonly #isEnabled: boolean
  /** Server of each open stream, by the stream's number. */
  readonly #servers = new Map<number, NodeId>()
  #count = 0

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly end: Millis,
    every?: Millis,
  ) {
    this.#chance = new Prng(cluster.options.seed, 'streams')
    this.#every = every ?? DEFAULT_INTERVAL_MS
    this.#isEnabled = this.#chance.is(PROBABILITY) || every !== undefined
  }

  /** Number of open streams at members. A removed server may wait for a leader for ever. */
  get open(): number {
    const { membership } = this.cluster
    return [...this.#servers.values()].filter((id) => membership.isMember(id)).length
  }

  start(): this {
    if (this.#isEnabled) this.#schedule()
    return this
  }

  #schedule(): void {
    this.cluster.clock.after(this.#chance.between(0, 2 * this.#every), () => this.#stream())
  }

  #stream(): void {
    const { clock, running } = this.cluster
    if (clock.now() >= this.end) return
    this.#schedule()
    if (running.length === 0) return
    const { id, node, clock: own } = this.#chance.pick(running)
    const number = this.#count++
    const commands = streamCommands(number, this.#chance.whole(1, MAX_COMMANDS))
    own.deliver(() => {
      if (node === undefined) return
      this.#servers.set(number, id)
      // The stream ends with its server, or if the server is no leader and does not forward.
      const result$ = propose(node, { concurrency: IN_FLIGHT })(commands)
      result$.subscribe({ error: () => undefined }).add(() => this.#servers.delete(number))
    })
  }
}
