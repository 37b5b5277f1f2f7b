import { from, type Observable, type ObservableInput, type SchedulerLike } from 'rxjs'
import { ConfigError } from '../../lib/protocol/errors.ts'
import type { Millis, NodeId } from '../../lib/protocol/types.ts'
import { checkers, outsiders } from './checkers/index.ts'
import type { CheckerFactory } from './checkers/observation.ts'
import { simulateApplication } from './application/applicationRun.ts'
import { presets } from './application/presets.ts'
import { AdminWorkload, type Administration } from './members/adminWorkload.ts'
import { Prng } from '../../extensions/testing/prng.ts'
import { chaosSchedule, scheduled, type ChaosOptions } from './faults/chaos.ts'
import { drawEarlierCluster, startsWithOthers, type EarlierCluster } from './disk/earlierCluster.ts'
import { DurableRun } from './durable/durableRun.ts'
import type { Fault, FaultEvent } from './faults/faults.ts'
import { runRecoveryPhase } from './recoveryPhase.ts'
import { Injector } from './faults/injector.ts'
import { SimulationRecorder, messageOf } from './recorder.ts'
import { refuseIgnored } from './refuseIgnored.ts'
import { reportOf, type Report } from './report.ts'
import { withEditedMembers } from './members/memberLists.ts'
import { DeadlineMonitor } from './deadlineMonitor.ts'
import { MembershipTracker } from './members/membershipTracker.ts'
import type { StoreOptions } from './workload/store.ts'
import { Streams } from './workload/streams.ts'
import { drawLeaseProfile, drawProfile, withoutClockJumps } from './profile/runProfile.ts'
import { Clients, type Workload } from './workload/workload.ts'
import { drawWitnesses } from './members/witnesses.ts'
import { SimulatedCluster, type SimulatedClusterOptions } from './simulatedCluster.ts'
import { checkNames } from './checkNames.ts'

/**
 * Faults of a simulation: options to draw them from the seed, a schedule such as that of a {@link Report}, or
 * a stream. The stream is subscribed to at the start, and uses the scheduler's time.
 */
export type Faults =
  | Omit<ChaosOptions, 'ids' | 'duration'>
  | readonly FaultEvent[]
  | ((scheduler: SchedulerLike) => ObservableInput<Fault>)

/** Options of a simulation. */
export interface Simulation {
  /** Number of initial members, 1 to 9. Their ids are a, b, c and so on. */
  readonly nodes: number
  /** Seed of all random numbers. Equal seeds give equal runs, byte for byte. */
  readonly seed: number
  /** Virtual ms with faults. Afterwards all faults end, and the cluster has to recover. */
  readonly duration: Millis
  /** Default: drawn from the seed, of all types that a cluster has to survive. */
  readonly faults?: Faults
  /** Default: five clients with about five operations a second each. */
  readonly workload?: Workload
  /** Default: membership changes and leadership transfers at random intervals. */
  readonly administration?: Administration
  /** Number of additional servers that changes can add. Default: 4. */
  readonly spares?: number
  /** Number of witnesses among the initial members, at most half. Default: random, 0 in most runs. */
  readonly witnesses?: number
  /**
   * Whether one initial member starts with the disk of an earlier cluster of the same members, which had or
   * had not committed its first entry. Default: random, `none` in most runs. Always `none` with `durable`.
   */
  readonly earlier?: EarlierCluster
  /**
   * Whether the servers have durable machines. The seed then also draws upgrades and faults of their databases,
   * whatever `faults` says. Default: false.
   */
  readonly durable?: boolean
  /**
   * Whether the faults are those of an application: commands that throw, mixed releases, rollbacks and stalls. Such a
   * run has its own machines and checkers, and reads only `nodes`, `seed`, `duration` and `trace`. Default: false.
   */
  readonly application?: boolean
  /**
   * Whether the servers have slow and throwing subscribers of `follow`, `consume` and live views. Such a run has its own
   * machines and checkers, and reads only `nodes`, `seed`, `duration` and `trace`. Default: false.
   */
  readonly subscribers?: boolean
  /** Whether the report includes the trace. Default: false. */
  readonly trace?: boolean
  /** Default: all checkers. */
  readonly checkers?: readonly CheckerFactory[]
  /** Changes the options of each node before it starts: timeouts, for example, or a wrapped adapter. */
  readonly configure?: (options: StoreOptions) => StoreOptions
}

export type { Report }

/** The options that run a simulated application. */
const PRESETS = ['application', 'subscribers'] as const

/** Virtual ms between two checks for violations. */
const CHECK_INTERVAL_MS = 100

/**
 * Limits the events of a run, to detect servers that keep each other busy without need. A normal run of 30 s
 * has 30,000 to 80,000 events.
 */
const [EVENTS, EVENTS_PER_MS] = [400_000, 20]

/**
 * Runs a cluster with the real engine in virtual time, with faults and clients. All checkers watch it. Then
 * the faults end, and the cluster has to recover. The function is synchronous, and its result depends only on
 * the options.
 *
 * ```ts
 * const { violations, hash } = simulate({ nodes: 5, seed: 42, duration: 30_000 })
 * ```
 *
 * Throws `ConfigError` for an invalid option.
 */
export function simulate(simulation: Simulation): Report {
  checkNames('simulate', simulation)
  checkOptions(simulation)
  const { nodes, seed, duration, workload = {}, administration = {}, trace = false } = simulation
  const preset = PRESETS.find((name) => simulation[name] === true)
  const initialMembers = SERVER_IDS.slice(0, nodes)
  const spares = SERVER_IDS.slice(nodes, nodes + (simulation.spares ?? SPARE_SERVERS))
  refuseIgnored(simulation, preset, [...initialMembers, ...spares])
  if (preset) return simulateApplication(presets[preset], { nodes, seed, duration, trace })
  const { configure = (options) => options } = simulation
  const membership = new MembershipTracker()
  const drawn = drawOptions(simulation, initialMembers, spares)
  const durable =
    simulation.durable === true
      ? new DurableRun(seed, duration, (kind) => recorder.countEffect(kind))
      : undefined
  const chosen = simulation.checkers ?? checkersFor(seed, drawn.earlier)
  const factories = durable?.checkers(chosen) ?? chosen
  const recorder: SimulationRecorder = new SimulationRecorder(
    () => cluster.clock.now(),
    membership,
    factories,
    trace,
  )
  const cluster: SimulatedCluster = new SimulatedCluster(
    { initialMembers, spares, seed, configure, durable: durable?.machine, ...drawn },
    membership,
    recorder,
  )
  const injector = new Injector(cluster, recorder)
  const deadlines = new DeadlineMonitor((message) => recorder.violate('deadlines', message))
  const clients = new Clients(cluster, recorder, deadlines, duration, workload)
  const streams = new Streams(cluster, duration, workload.streams).start()
  const admins = new AdminWorkload(cluster, recorder, deadlines, duration, administration)
  const injection = faults$(simulation, initialMembers, spares, cluster.clock).subscribe((fault) =>
    injector.inject(fault),
  )
  const run = (): void => {
    cluster.clock.limit(EVENTS + EVENTS_PER_MS * duration)
    cluster.startInitialMembers()
    durable?.scheduleUpgrades(cluster)
    while (cluster.clock.now() < duration && recorder.violations.length === 0) {
      cluster.clock.runUntil(Math.min(cluster.clock.now() + CHECK_INTERVAL_MS, duration))
    }
    injection.unsubscribe()
    if (recorder.violations.length > 0) return
    injector.heal()
    recorder.healed()
    const missing = runRecoveryPhase({ cluster, recorder, clients, deadlines, admins, streams })
    for (const what of missing) recorder.violate('liveness', what)
  }
  try {
    run()
  } catch (error) {
    // In production the process would have died.
    recorder.violate('engine', `threw ${messageOf(error)}`)
  }
  recorder.ended()
  return reportOf(seed, cluster, recorder)
}

/**
 * If an earlier cluster may continue, two clusters commit entries. Then only the checkers of the clients'
 * view apply.
 */
const checkersFor = (seed: number, earlier: EarlierCluster): readonly CheckerFactory[] =>
  earlier !== 'none' && startsWithOthers(seed) ? outsiders : checkers

/** Draws the options that the simulation leaves open. */
const drawOptions = (
  simulation: Simulation,
  initialMembers: readonly NodeId[],
  spares: readonly NodeId[],
): Pick<SimulatedClusterOptions, 'profile' | 'priorities' | 'witnesses'> & {
  earlier: EarlierCluster
} => ({
  profile: drawProfile(simulation.seed, clockDrift(simulation)),
  priorities: drawPriorities(new Prng(simulation.seed, 'priorities'), initialMembers),
  witnesses: drawWitnesses(simulation.seed, initialMembers, spares, simulation.witnesses),
  earlier:
    simulation.durable === true
      ? 'none'
      : (simulation.earlier ?? drawEarlierCluster(simulation.seed, initialMembers.length)),
})

/** In half of the runs, servers have different priorities. */
const drawPriorities = (chance: Prng, ids: readonly NodeId[]): Readonly<Record<NodeId, number>> =>
  chance.is(0.5) ? {} : Object.fromEntries(ids.map((id) => [id, chance.whole(0, 2)]))

function faults$(
  { seed, duration, faults = {} }: Simulation,
  initialMembers: readonly NodeId[],
  spares: readonly NodeId[],
  clock: SchedulerLike,
): Observable<Fault> {
  if (typeof faults === 'function') return from(faults(clock))
  if (isSchedule(faults)) return scheduled(faults, clock)
  const drift = drawLeaseProfile(seed, faults)
  const bounds = drift === undefined ? {} : withoutClockJumps(drift)
  const ids = [...initialMembers, ...spares]
  const schedule = chaosSchedule(seed, { ...bounds, ...faults, ids, duration })
  return scheduled(withEditedMembers(seed, initialMembers, schedule), clock)
}

/** How much the clocks differ in a run with leases. */
const clockDrift = ({ seed, faults = {} }: Simulation): number | undefined =>
  drawLeaseProfile(seed, typeof faults === 'function' ? undefined : faults)

const isSchedule = (faults: Faults): faults is readonly FaultEvent[] => Array.isArray(faults)

function checkOptions({ nodes, seed, duration, witnesses = 0 }: Simulation): void {
  const demand = (option: string, value: unknown, holds: boolean, expected: string): void => {
    if (!holds) throw new ConfigError(option, value, expected)
  }
  demand(
    'nodes',
    nodes,
    Number.isInteger(nodes) && nodes >= 1 && nodes <= 9,
    'a whole number from 1 to 9',
  )
  demand('seed', seed, Number.isSafeInteger(seed), 'a whole number')
  const half = Math.floor(nodes / 2)
  const isFew = Number.isInteger(witnesses) && witnesses >= 0 && witnesses <= half
  demand('witnesses', witnesses, isFew, `at most half of the nodes: 0 to ${half}`)
  demand('duration', duration, duration >= 0 && duration < Infinity, 'ms, 0 or more')
}

const SERVER_IDS: readonly NodeId[] = [...'abcdefghijklmnopqrstuvwxyz']

/** Default number of additional servers. */
const SPARE_SERVERS = 4
