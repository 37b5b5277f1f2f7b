import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { linearizable } from '../simulator/checkers/linearizability/linearizability.ts'
import { audit, unreportedShare } from './audit.ts'
import { BalancedStore, startBalancer } from './balancer.ts'
import { staleReads } from './boundedReads.ts'
import { Cleanup } from './cleanup.ts'
import { Clients } from './clients.ts'
import { CLIENTS_SECRET, fleetOf } from './cluster.ts'
import { readContents, differences } from './contents.ts'
import type { Fleet } from './fleet.ts'
import { heal } from './heal.ts'
import { History } from './history.ts'
import { Leaders } from './leaders.ts'
import { ClusterMonitor } from './clusterMonitor.ts'
import type { Capabilities } from './capabilities.ts'
import { Memberships } from './memberships.ts'
import { unexpiredKeys, hasExpired, TtlClient, ttlViolations } from './ttlClient.ts'
import { runFaults } from './runFaults.ts'
import { schedule } from './schedule.ts'
import type { Server } from './server.ts'
import type { Tally } from './tally.ts'
import type { Evidence } from './verdict.ts'

/** One cluster, from its start to the audit. */
export interface TestRun {
  readonly nodes: number
  readonly seed: number
  /** Time with faults, in ms. */
  readonly duration: number
}

export interface Result {
  readonly evidence: Evidence
  readonly tally: Tally
}

const CLIENTS_PER_SERVER = 4

const BALANCED_CLIENTS = 4

export async function runTest(
  testRun: TestRun,
  directory: string,
  capabilities: Capabilities,
): Promise<Result> {
  const { nodes, seed, duration } = testRun
  const home = join(directory, `${nodes}-nodes`)
  mkdirSync(home)
  const cleanup = new Cleanup()
  try {
    const fleet = await fleetOf(nodes, home, capabilities, new Memberships(), cleanup, seed)
    const history = new History()
    const leaders = new Leaders()
    for (const server of fleet.servers) server.start()
    const monitor = new ClusterMonitor(fleet, leaders)
    const balancer = await startBalancer(fleet, cleanup)
    const stores = Array.from(
      { length: BALANCED_CLIENTS },
      () => new BalancedStore(balancer, CLIENTS_SECRET, cleanup),
    )
    const clients = new Clients(fleet, history, seed, CLIENTS_PER_SERVER * nodes, stores)
    const ttlClient = new TtlClient(fleet, seed)
    const events = schedule(seed, nodes, duration, capabilities.kinds)
    const tally = await runFaults(fleet, leaders, events, capabilities.kinds)
    await ttlClient.stop()
    const unhealed = await heal(fleet, monitor, clients, history)
    const problems = [...unhealed, ...ttlClient.observations.flatMap(ttlViolations)]
    await monitor.stop()
    const evidence = await evidenceOf(fleet, monitor, history, leaders, problems)
    return {
      tally,
      evidence: {
        ...evidence,
        expired: ttlClient.observations.filter(hasExpired).length,
        balanced: stores.reduce((sum, { written }) => sum + written, 0),
      },
    }
  } finally {
    cleanup.run()
  }
}

/** The audit needs reports of most of the log. A run that lacks more than this share is not valid. */
const MAX_UNREPORTED_SHARE = 0.2

async function evidenceOf(
  fleet: Fleet,
  { recorders }: ClusterMonitor,
  history: History,
  leaders: Leaders,
  seen: readonly string[],
): Promise<Omit<Evidence, 'expired' | 'balanced'>> {
  const { operations, writes, acknowledged, replayed, bounded } = history
  const { memberships, all, servers } = fleet
  const accounts = [...recorders.values()].map(({ report }) => report)
  const problems = [
    ...leaders.problems,
    ...memberships.problems,
    ...all.flatMap(unexpectedExits),
    ...seen,
    ...audit(accounts, writes),
    ...staleReads(bounded, writes),
  ]
  if (seen.length === 0) {
    const full = servers.filter(({ isWitness }) => !isWitness)
    problems.push(...differences(await Promise.all(full.map(readContents)), writes))
    problems.push(...(await unexpiredKeys(full)))
  }
  const doubts: string[] = []
  const missed = unreportedShare(accounts, writes)
  if (missed > MAX_UNREPORTED_SHARE)
    doubts.push(`no server reported ${Math.round(100 * missed)} % of the acknowledged writes`)
  const verdict = linearizable(operations)
  if (verdict.type === 'violation') problems.push(`${verdict.key}: ${verdict.message}`)
  if (verdict.type === 'undecided') doubts.push(`${verdict.key}: ${verdict.message}`)
  return {
    problems,
    doubts,
    acknowledged,
    replayed,
    operations: operations.length + bounded.length,
    bounded: bounded.length,
    witnesses: all.filter(({ isWitness }) => isWitness).length,
    leaderChanges: leaders.changes,
    memberChanges: Math.max(0, memberships.count - 1),
  }
}

/** Finds exits that no fault explains. */
function unexpectedExits({ id, exits }: Server): string[] {
  return exits
    .filter(({ isExcused }) => !isExcused)
    .map(
      ({ code, signal, output }) => `${id} exited by itself (${signal ?? code}): ${tail(output)}`,
    )
}

const tail = (output: string): string => output.trim().split('\n').slice(-3).join(' | ')
