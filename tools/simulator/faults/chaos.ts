import { map, merge, timer, type Observable, type SchedulerLike } from 'rxjs'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import { Prng } from '../../../extensions/testing/prng.ts'
import type { Fault, FaultEvent } from './faults.ts'
import { startupFaults } from './startupFaults.ts'
import { POWER_LOSS_FAULTS, correlatedPowerLoss } from './correlatedPowerLoss.ts'
import { randomFault, type FaultType } from './randomFault.ts'
import { faultTarget } from './faultTarget.ts'
import { checkNames } from '../checkNames.ts'

export interface ChaosOptions {
  /** Ids of the servers. */
  readonly ids: readonly NodeId[]
  /** Virtual ms after which no fault begins or ends. */
  readonly duration: Millis
  /**
   * Types of faults to draw from. Default: everything that a cluster has to survive, which is all but
   * `wipeDisk`.
   */
  readonly kinds?: readonly FaultType[]
  /** Average time between two faults, in virtual ms. Default: random, 100 to 1,500. */
  readonly every?: Millis
  /** Longest duration of a fault, in virtual ms; a few last slightly longer. Default: 3,000. */
  readonly longest?: Millis
  /** Share of the faults that hit the current leader, 0 to 1. Default: random. */
  readonly aim?: number
  /**
   * How much faster the fastest clock may run than the slowest, as a share. Default: 3, which means from half
   * speed to double speed.
   */
  readonly drift?: number
  /** Share of the faults that repeat several times in a row, 0 to 1. Default: random, up to 0.5. */
  readonly volleys?: number
  /**
   * Share of the faults that are a power loss of the whole cluster, 0 to 1: see `correlatedPowerLoss.ts`.
   * Default: random, up to 0.1. None if `kinds` lacks one of the types that it needs.
   */
  readonly blackouts?: number
  /** Number of crashes while the cluster starts. Default: random, 0 in most runs, otherwise up to 8. */
  readonly early?: number
}

/** All faults that a cluster has to survive. */
export const survivable: readonly FaultType[] = [
  ...(['cut', 'partition', 'bridge', 'ring', 'lose', 'duplicate', 'reorder'] as const),
  ...(['delay', 'echo', 'hold'] as const),
  ...(['crash', 'pause', 'jump', 'drift'] as const),
  ...(['slowDisk', 'stallDisk', 'failFsync', 'tearWrite', 'loseWrites', 'flipBit'] as const),
  ...(['fillDisk', 'runShort', 'tearSnapshot', 'garbleChunk', 'flipSnapshot'] as const),
]

/** Probabilities of faults after which a server cannot return. Without them too few servers would be left. */
const PROBABILITIES: Partial<Record<FaultType, number>> = {
  flipBit: 0.05,
  flipSnapshot: 0.1,
  wipeDisk: 0.05,
}

/**
 * Draws a schedule of faults from a seed, ordered by time. Each seed enables some types of faults, at a rate
 * of its own.
 */
export function chaosSchedule(seed: number, options: ChaosOptions): readonly FaultEvent[] {
  checkNames('chaos', options)
  const { ids, duration, kinds = survivable, longest = 3_000, drift } = options
  const chance = new Prng(seed, 'chaos')
  const liked = kinds.filter(() => chance.is(0.7))
  const chosen = liked.length > 0 ? liked : kinds
  const every = options.every ?? 100 * 15 ** chance.next()
  const { aim = chance.next(), volleys = chance.next() / 2 } = options
  const { blackouts = chance.next() / 10 } = options
  const first = new Prng(seed, 'beginning')
  const { early = first.is(0.6) ? 0 : first.whole(1, 8) } = options
  const events: FaultEvent[] = early === 0 ? [] : [...startupFaults(first, ids, kinds, early)]
  let number = 0
  const isBlackoutPossible = POWER_LOSS_FAULTS.every((kind) => kinds.includes(kind))
  const begin = (type: FaultType, start: Millis): void => {
    const [first, ...end] = randomFault(chance, ids, type, longest, drift)
    const as = faultTarget(chance, first)
    const aimed = as !== undefined && chance.is(aim) ? { aim: { as, number: number++ } } : {}
    const stop = start + chance.between(0, 1) ** 2 * longest + 20
    events.push({ ...first, ...aimed, at: start })
    events.push(...end.map((fault) => ({ ...fault, ...aimed, at: stop })))
  }
  for (let at = next(chance, every); at < duration; at += next(chance, every)) {
    if (isBlackoutPossible && chance.is(blackouts)) {
      events.push(...correlatedPowerLoss(chance, ids, at, longest, number++))
      continue
    }
    const type = chance.pick(chosen)
    if (!chance.is(PROBABILITIES[type] ?? 1)) continue
    const times = chance.is(volleys) ? chance.whole(2, 5) : 1
    const pace = chance.between(20, 700)
    for (let i = 0; i < times; i++) begin(type, at + i * pace)
  }
  return events.filter(({ at }) => at < duration).sort((a, b) => a.at - b.at)
}

/** Emits each fault at its time after the subscription. */
export const scheduled = (
  schedule: readonly FaultEvent[],
  scheduler: SchedulerLike,
): Observable<Fault> =>
  merge(...schedule.map((event) => timer(event.at, scheduler).pipe(map(() => event))))

const next = (chance: Prng, every: Millis): Millis => -Math.log(1 - chance.next()) * every
