import type { Millis, NodeId } from '../../lib/protocol/types.ts'
import type { Request, Response } from './checkers/observation.ts'
import type { AdminWorkload } from './members/adminWorkload.ts'
import { Prng } from '../../extensions/testing/prng.ts'
import { Client } from './workload/client.ts'
import type { SimulationRecorder } from './recorder.ts'
import type { DeadlineMonitor } from './deadlineMonitor.ts'
import type { SimulatedServer } from './simulatedServer.ts'
import type { Streams } from './workload/streams.ts'
import { dumpState } from './workload/store.ts'
import type { Clients } from './workload/workload.ts'
import type { SimulatedCluster } from './simulatedCluster.ts'

/** All parts of a simulation. */
export interface SimulationContext {
  readonly cluster: SimulatedCluster
  readonly recorder: SimulationRecorder
  readonly clients: Clients
  readonly deadlines: DeadlineMonitor
  readonly admins: AdminWorkload
  readonly streams: Streams
}

/** Virtual ms in which a cluster without faults has to recover. */
const TIMEOUT_MS: Millis = 15_000

/** Virtual ms between two checks. */
const POLL_INTERVAL_MS = 50

/** Returns the requests for one server, which has a key of its own. */
export type Requests = (key: string) => readonly Request[]

/** Advances time until `missing` returns nothing. Returns what is still missing after the timeout. */
export function waitUntilComplete(
  { cluster, recorder }: Pick<SimulationContext, 'cluster' | 'recorder'>,
  missing: () => readonly string[],
): readonly string[] {
  const end = cluster.clock.now() + TIMEOUT_MS
  for (;;) {
    cluster.clock.runUntil(Math.min(cluster.clock.now() + POLL_INTERVAL_MS, end))
    const still = missing()
    const isOver = cluster.clock.now() >= end || recorder.violations.length > 0
    if (still.length === 0 || isOver) return still
  }
}

/** Sends requests to each member, and waits until all have succeeded and all servers agree. */
export function awaitConvergence(
  context: SimulationContext,
  requests: Requests,
): readonly string[] {
  const { cluster, clients, deadlines, admins, streams, recorder } = context
  const probes = new Map<NodeId, ProbeClient>()
  const start = ({ id }: SimulatedServer): ProbeClient => {
    const chance = new Prng(cluster.options.seed, `visitor ${id}`)
    const client = new Client(cluster, chance, deadlines, { target: id })
    const number = FIRST_PROBE_NUMBER + cluster.servers.findIndex((server) => server.id === id)
    return runProbe(clients, client, id, number, requests(`visited ${id}`))
  }
  return waitUntilComplete(context, () => {
    const members = cluster.recoverable.filter(({ id }) => cluster.membership.isMember(id))
    for (const member of members) {
      if (!probes.has(member.id)) probes.set(member.id, start(member))
    }
    const missing = [
      ...members
        .filter(({ id }) => probes.get(id)?.isDone === false)
        .map(({ id }) => `${id} has not served its probe client`),
      ...(members.length === 0 ? ['the cluster has no members'] : []),
      ...(clients.busy > 0 ? [`${clients.busy} operations are still open`] : []),
      ...(deadlines.open > 0 ? [`${deadlines.open} responses of servers are missing`] : []),
      ...(admins.pending > 0 ? [`${admins.pending} administrative operations are still open`] : []),
      ...(streams.open > 0 ? [`${streams.open} streams are still open`] : []),
    ]
    // Compare whole states last, because that is slow.
    return missing.length > 0 ? missing : differences(cluster, recorder)
  })
}

interface ProbeClient {
  readonly id: NodeId
  isDone: boolean
}

/** A client that starts at the server `id` and repeats its requests until they succeed. */
function runProbe(
  clients: Clients,
  client: Client,
  id: NodeId,
  number: number,
  requests: readonly Request[],
): ProbeClient {
  const probe: ProbeClient = { id, isDone: false }
  const start = (i: number): void => {
    const request = requests[i]
    if (request === undefined) return void (probe.isDone = true)
    const again = (response: Response): void => start(response.type === 'ok' ? i + 1 : i)
    clients.ask(number, client, request, again)
  }
  start(0)
  return probe
}

/** Probe clients have numbers from here on, above those of all other clients. */
const FIRST_PROBE_NUMBER = 1_000

/** Describes how the servers differ. Empty once they have converged. */
function differences(
  { expectedToConverge: servers, witnesses }: SimulatedCluster,
  recorder: SimulationRecorder,
): string[] {
  const stopped = servers.filter(({ node }) => node === undefined)
  if (stopped.length > 0) return [`${stopped.map(({ id }) => id).join(', ')} is down`]
  const index = Math.max(...servers.map(({ id }) => recorder.appliedIndex(id)))
  const behind = servers.filter(({ id }) => recorder.appliedIndex(id) !== index)
  if (behind.length > 0) return behind.map(({ id }) => `${id} has not applied all entries`)
  const full = servers.filter(({ id }) => !witnesses.has(id))
  const [first, ...others] = full.map(({ id, node }) => ({ id, state: dumpState(node!) }))
  return others
    .filter(({ state }) => state !== first!.state)
    .map(({ id }) => `${first!.id} and ${id} have different states`)
}
