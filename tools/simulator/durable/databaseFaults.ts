import { AsyncSubject } from 'rxjs'
import { StorageError } from '../../../lib/protocol/errors.ts'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import type { SimulatedCluster } from '../simulatedCluster.ts'
import type { SimulatedServer } from '../simulatedServer.ts'
import type { Call, Perform } from './simulatedDatabase.ts'

/** The highest probability of a fault during a call. Rare calls have more, so that each is hit in many runs. */
const FAULT_RATES: Partial<Record<Call, number>> = {
  open: 0.05,
  apply: 0.01,
  upgrade: 0.05,
  commit: 0.04,
  sync: 0.05,
  snapshot: 0.05,
  read: 0.02,
  stage: 0.1,
  restore: 0.6,
}

/** The longest time that a server is down after such a fault. */
const DOWN_MS = 150

/** Delays the calls of databases, lets them fail, and cuts the power while they run. */
export class DatabaseFaults {
  readonly #starts = new Map<NodeId, number>()
  /** The longest half of a call, in ms. 0 for a synchronous machine. */
  readonly #latency: Millis
  readonly #faultRate: number

  constructor(
    private readonly chance: Prng,
    /** When the faults end. */
    private readonly end: Millis,
    private readonly countEffect: (kind: string) => void,
  ) {
    this.#latency = chance.is(0.3) ? 0 : 0.1 * 40 ** chance.next()
    this.#faultRate = chance.next()
  }

  /** Call it for each incarnation of a server. */
  perform(cluster: SimulatedCluster, server: SimulatedServer): Perform {
    const { chance } = this
    const incarnation = (this.#starts.get(server.id) ?? 0) + 1
    this.#starts.set(server.id, incarnation)
    return <T>(call: Call, effect: () => T) => {
      const latency = call === 'sync' ? 10 * this.#latency : this.#latency
      const isStruck = chance.is(this.#faultRate * (FAULT_RATES[call] ?? 0))
      const fails = isStruck && chance.is(0.25)
      if (isStruck && !fails) {
        cluster.clock.after(chance.between(0, latency), () => {
          if (this.#strike(cluster, server, `powerCut:${call}`))
            server.crash(chance.pick([0, chance.next()]))
        })
      }
      const attempt = (): T => {
        // A call that was under way in a crash must not write behind the back of the next incarnation.
        if (this.#starts.get(server.id) !== incarnation)
          throw new StorageError(`${call} after a crash`)
        if (fails && this.#strike(cluster, server, 'failDatabase'))
          throw new StorageError(`${call} failed`)
        return effect()
      }
      if (latency === 0) return attempt()
      return delayed(attempt, (run) => server.clock.after(chance.between(0, latency), run))
    }
  }

  /** Returns whether a fault may strike now. If so, counts it and schedules the restart. */
  #strike(cluster: SimulatedCluster, server: SimulatedServer, kind: string): boolean {
    if (server.node === undefined || cluster.clock.now() + DOWN_MS >= this.end) return false
    this.countEffect(kind)
    cluster.clock.after(this.chance.between(1, DOWN_MS), () => cluster.start(server))
    return true
  }
}

/** A promise in virtual time, without chaining. One delay comes before the effect, and one after it. */
export function delayed<T>(effect: () => T, later: (run: () => void) => void): PromiseLike<T> {
  const result$ = new AsyncSubject<T>()
  later(() => {
    try {
      result$.next(effect())
      later(() => result$.complete())
    } catch (error) {
      result$.error(error)
    }
  })
  const then = (next: (value: T) => void, error: (cause: unknown) => void): unknown =>
    result$.subscribe({ next, error })
  return { then } as PromiseLike<T>
}
