import type { Millis } from '../../../lib/protocol/types.ts'
import type { Request, Response } from '../checkers/observation.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import { Client } from './client.ts'
import type { SimulationRecorder } from '../recorder.ts'
import type { DeadlineMonitor } from '../deadlineMonitor.ts'
import type { SimulatedCluster } from '../simulatedCluster.ts'

/** Probability that a run has gets with a bound, and the largest `within` in ms. */
const BOUNDED_PROBABILITY = 0.5
const MAX_STALENESS_MS: Millis = 1_000

/** Options of the clients. */
export interface Workload {
  /** Number of clients, with one operation at a time each. Default: 5. */
  readonly clients?: number
  /** Average pause of a client between two operations, in virtual ms. Default: 200. */
  readonly think?: Millis
  /** Number of keys with single values, and of keys with lists. Default: 3. */
  readonly keys?: number
  /**
   * Average time between the starts of two streams of commands, in virtual ms. Default: 1,000 in half of the
   * runs, no streams in the others.
   */
  readonly streams?: Millis
}

/** Clients that send operations until `end`. */
export class Clients {
  /** Number of clients with an open operation. */
  busy = 0
  #operation = 0
  readonly #chance: Prng
  readonly #bounds: Prng
  readonly #isBounded: boolean
  readonly #keys: number
  readonly #thinkMs: Millis

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly recorder: SimulationRecorder,
    deadlines: DeadlineMonitor,
    private readonly end: Millis,
    { clients = 5, think = 200, keys = 3 }: Workload,
  ) {
    this.#chance = new Prng(cluster.options.seed, 'workload')
    this.#bounds = new Prng(cluster.options.seed, 'bounded reads')
    this.#isBounded = this.#bounds.is(BOUNDED_PROBABILITY)
    this.#keys = keys
    this.#thinkMs = think
    for (let i = 0; i < clients; i++) {
      const chance = new Prng(cluster.options.seed, `client ${i}`)
      // Half of the clients use request ids and repeat commands. The others never repeat one.
      const client = new Client(cluster, chance, deadlines, { isPersistent: chance.is(0.5) })
      this.#runClient(i, client, new Map())
    }
  }

  /** Performs an operation of a client and records it. */
  ask(number: number, client: Client, request: Request, done: (response: Response) => void): void {
    const operation = this.#operation++
    this.busy++
    this.recorder.invoked(number, operation, request)
    client.ask(request, (response) => {
      this.busy--
      this.recorder.returned(number, operation, response)
      done(response)
    })
  }

  #runClient(number: number, client: Client, known: Map<string, string | undefined>): void {
    const { clock } = this.cluster
    const work = (): void => {
      if (clock.now() >= this.end) return
      const request = this.#bounded(client, this.#request(number, known))
      this.ask(number, client, request, (response) => {
        if (request.type === 'get' && response.type === 'ok') known.set(request.key, response.value)
        if (request.type === 'put' && response.type === 'ok') known.set(request.key, request.value)
        clock.after(this.#pause(), work)
      })
    }
    clock.after(this.#pause(), work)
  }

  #pause(): Millis {
    return this.#chance.between(0, 2 * this.#thinkMs)
  }

  /** Gives half of the gets a bound, in some runs. */
  #bounded(client: Client, request: Request): Request {
    const chance = this.#bounds
    if (!this.#isBounded || request.type !== 'get' || chance.is(0.5)) return request
    if (chance.is(0.6)) return { ...request, within: chance.between(0, 1) ** 2 * MAX_STALENESS_MS }
    // Sometimes require a later index, which may never come.
    return { ...request, atLeast: client.index + (chance.is(0.2) ? chance.whole(1, 3) : 0) }
  }

  #request(client: number, known: ReadonlyMap<string, string | undefined>): Request {
    const chance = this.#chance
    const number = chance.whole(1, this.#keys)
    const word = `${client}.${this.#operation};`
    if (chance.is(0.4)) {
      const key = `list${number}`
      return chance.is(0.5) ? { type: 'append', key, value: word } : { type: 'get', key }
    }
    const key = `value${number}`
    const dice = chance.next()
    if (dice < 0.4) return { type: 'get', key }
    if (dice < 0.7) return { type: 'put', key, value: word }
    return { type: 'cas', key, expected: known.get(key), value: word }
  }
}
