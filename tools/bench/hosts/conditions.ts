import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from './clusters.ts'

export interface Condition {
  readonly name: string
  readonly trials: number
  readonly syncMs?: number
  readonly roundTripMs?: number
  /** Disturbs a working cluster. It may leave the leader dead or frozen. */
  readonly disturb: (cluster: Cluster, leader: number) => Promise<void> | void
  readonly maxElections?: number
  readonly maxGapMs?: number
}

const PAUSES_MS = Array.from({ length: 12 }, (_, i) => 200 + (400 * i) / 11)
const BETWEEN_PAUSES_MS = 500

/** The period of a container's limit on processor time. */
const PERIOD_MS = 100
const PERIODS = 50

async function pauses(cluster: Cluster): Promise<void> {
  for (const ms of PAUSES_MS) {
    const leader = cluster.servers[await cluster.leader()]!
    leader.signal('SIGSTOP')
    await sleep(ms)
    leader.signal('SIGCONT')
    await sleep(BETWEEN_PAUSES_MS)
  }
}

/** The servers take turns, as in containers whose applications use up their limits at different times. */
async function quarterOfACore({ servers }: Cluster): Promise<void> {
  for (let quarter = 0; quarter < 4 * PERIODS; quarter++) {
    servers.forEach((server, i) => server.signal(i === quarter % 4 ? 'SIGCONT' : 'SIGSTOP'))
    await sleep(PERIOD_MS / 4)
  }
  for (const server of servers) server.signal('SIGCONT')
}

const crash: Condition['disturb'] = ({ servers }, leader) => servers[leader]!.signal('SIGKILL')
const freeze: Condition['disturb'] = ({ servers }, leader) => servers[leader]!.signal('SIGSTOP')

export const CONDITIONS: readonly Condition[] = [
  { name: '12 pauses', trials: 1, disturb: pauses, maxElections: 0 },
  { name: 'quarter of a core', trials: 1, disturb: quarterOfACore, maxElections: 0 },
  { name: 'kill -9', trials: 3, disturb: crash, maxGapMs: 400 },
  { name: 'deleted pod', trials: 3, roundTripMs: 0, disturb: crash, maxGapMs: 400 },
  { name: 'freeze', trials: 3, disturb: freeze, maxGapMs: 2_000 },
  { name: 'kill, syncs 200 ms', trials: 3, syncMs: 200, disturb: crash, maxGapMs: 3_000 },
  { name: 'kill, syncs 1 s', trials: 1, syncMs: 1_000, disturb: crash, maxGapMs: 15_000 },
  { name: 'kill, trips 300 ms', trials: 3, roundTripMs: 300, disturb: crash },
]
