import { concatMap } from 'rxjs'
import type { Message } from '../../lib/protocol/messages.ts'
import type { Millis, NodeId, Term } from '../../lib/protocol/types.ts'
import { Prng } from '../../extensions/testing/prng.ts'
import type { StoreOptions } from '../simulator/workload/store.ts'
import { MembershipTracker } from '../simulator/members/membershipTracker.ts'
import { SimulatedCluster, type ClusterObserver } from '../simulator/simulatedCluster.ts'

/** Minimum and maximum, in ms. */
export type Range = readonly [min: Millis, max: Millis]

export interface Latencies {
  /** Time of a message between two servers. */
  readonly oneWay: Range
  /** Time of a write to disk. */
  readonly write: Range
}

export interface Experiment extends Latencies {
  /** Election timeouts. The heartbeat interval is half of the shortest. */
  readonly timeouts: Range
  /** Whether servers use pre-vote (thesis §9.6). */
  readonly preVote: boolean
}

/** The leader of a term, and the moment when another server first heard from it. */
interface Leadership {
  readonly leader: NodeId
  readonly term: Term
  readonly since: Millis
}

/** Virtual ms after which all servers have heard from a new leader. */
const SETTLE_MS = 1_000

/** Virtual ms between two checks for a new leader. */
const POLL_INTERVAL_MS = 1

/** Virtual ms. */
const TIMEOUT_MS = 120_000

const ids: readonly NodeId[] = ['a', 'b', 'c', 'd', 'e']

/**
 * Returns the virtual ms that five servers have no leader. The time starts with a crash of the leader at a
 * random moment between two heartbeats. It ends when a server hears from the next leader. Each log is
 * shorter than the one before, so two of the four survivors cannot win.
 */
export function downTime(experiment: Experiment, seed: number): Millis {
  const heartbeat = experiment.timeouts[0] / 2
  const chance = new Prng(seed, 'trial')
  const behind = new Set<NodeId>()
  const leaderships: Leadership[] = []
  const world = simulate(experiment, seed, behind, leaderships)
  const { clock, servers } = world
  const awaitLeader = (after: Term): Leadership => {
    for (const until = clock.now() + TIMEOUT_MS; clock.now() < until;) {
      const leadership = leaderships.at(-1)
      if (leadership !== undefined && leadership.term > after) return leadership
      clock.runUntil(clock.now() + POLL_INTERVAL_MS)
    }
    throw new Error(`seed ${seed}: no leader after ${TIMEOUT_MS} ms`)
  }
  for (const server of servers) server.start()
  awaitLeader(0)
  clock.runUntil(clock.now() + SETTLE_MS)

  const { leader, term } = awaitLeader(0)
  const old = world.server(leader)!
  const followers = chance.shuffle(ids.filter((id) => id !== leader))
  for (const id of followers.slice(1)) {
    behind.add(id)
    // An entry on two of five servers is never committed.
    const proposal$ = old.node!.propose({ type: 'put', key: 'last to miss it', value: id })
    proposal$.subscribe({ error: () => undefined })
    clock.runUntil(clock.now() + heartbeat)
  }
  clock.runUntil(clock.now() + heartbeat * (1 + chance.next()))

  old.crash(1)
  behind.clear()
  const crashed = clock.now()
  return awaitLeader(term).since - crashed
}

/** Runs trials, and returns their times without a leader in ascending order. */
export const downTimes = (experiment: Experiment, trials: number): Millis[] =>
  Array.from({ length: trials }, (_, seed) => downTime(experiment, seed)).sort((a, b) => a - b)

function simulate(
  { timeouts, oneWay, write, preVote }: Experiment,
  seed: number,
  behind: ReadonlySet<NodeId>,
  leaderships: Leadership[],
): SimulatedCluster {
  const observer: ClusterObserver = {
    ...noObserver,
    delivered: ({ from, message }) => {
      if (!isHeartbeat(message) || message.term <= (leaderships.at(-1)?.term ?? 0)) return
      leaderships.push({ leader: from, term: message.term, since: world.clock.now() })
    },
  }
  const electing = { electionTimeout: timeouts, heartbeat: timeouts[0] / 2, preVote }
  const world: SimulatedCluster = new SimulatedCluster(
    {
      initialMembers: ids,
      seed,
      latency: (chance) => chance.between(...oneWay),
      syncTime: (chance) => chance.between(...write),
      configure: (options) => withholdAppends({ ...options, ...electing }, behind),
    },
    new MembershipTracker(),
    observer,
  )
  return world
}

/** Only a leader sends these messages. */
const isHeartbeat = ({ type }: Message): boolean => type === 'heartbeat' || type === 'append'

/**
 * Servers that are `behind` receive only heartbeats. Any other message of the leader, even one without
 * entries, would come later than the heartbeat, and so restart their election timeout later than that of
 * the others.
 */
const withholdAppends = (options: StoreOptions, behind: ReadonlySet<NodeId>): StoreOptions => ({
  ...options,
  transport: (outbound) =>
    options.transport!(
      outbound.pipe(
        concatMap((envelope) => {
          const isLost = envelope.message.type === 'append' && behind.has(envelope.to)
          return isLost ? [] : [envelope]
        }),
      ),
    ),
})

const noObserver: ClusterObserver = {
  started: () => undefined,
  stopped: () => undefined,
  stepped: () => undefined,
  delivered: () => undefined,
  disturbed: () => undefined,
  durable: () => undefined,
  wiped: () => undefined,
  diskDamaged: () => undefined,
}
