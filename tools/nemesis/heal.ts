import { setTimeout as sleep } from 'node:timers/promises'
import { PREFIX, type Clients } from './clients.ts'
import type { Fleet } from './fleet.ts'
import type { History, Outcome } from './history.ts'
import type { ClusterMonitor } from './clusterMonitor.ts'
import type { Server } from './server.ts'
import { fetchStatus } from './status.ts'
import { put } from './store.ts'

/** Time for the servers to agree again after the last fault. */
const RECOVERY_MS = 60_000

/** Client id of the writes in this file. */
const HEALER = -1

/**
 * Kills all servers at once while clients are still active, so that only the data on disk remains. Restarts
 * them, and waits until all membership changes are complete. Then waits until every server has applied a
 * new write, and so everything before it. Returns a sentence for each goal that was not reached in time.
 */
export async function heal(
  fleet: Fleet,
  monitor: ClusterMonitor,
  clients: Clients,
  history: History,
): Promise<readonly string[]> {
  const end = performance.now() + RECOVERY_MS
  await Promise.all(fleet.servers.map((server) => server.kill()))
  await clients.stop()
  for (const server of fleet.servers) server.start()
  const isSettled = await Promise.race([
    fleet.finished().then(() => true),
    sleep(RECOVERY_MS, false, { ref: false }),
  ])
  fleet.finish()
  if (!isSettled) return [`after the last fault: ${describeUnfinished(fleet)}`]
  for (let i = 0; performance.now() < end; i++) {
    const { servers } = fleet
    const index = await writeLast(servers[i % servers.length]!, history, `${PREFIX}last-${i}`)
    if (index !== undefined && (await converged(fleet, monitor, index, end))) return []
    await sleep(50)
  }
  return ['the servers did not agree within a minute after the last fault']
}

/** Lists the servers whose membership change is not complete. */
function describeUnfinished({ servers, staying, memberships }: Fleet): string {
  const all = servers.flatMap((server) => {
    const role = memberships.roleOf(server.id) ?? 'outside'
    const stays = server.isWitness ? 'witness' : 'voter'
    const expected = staying.includes(server) ? stays : 'removed'
    return role === expected
      ? []
      : [`${server.id} is ${role}, expected ${expected} (${server.lastOutput})`]
  })
  return all.length === 0 ? 'no server responded' : all.join(', ')
}

async function writeLast(
  { url }: Server,
  history: History,
  key: string,
): Promise<number | undefined> {
  let outcome: Outcome | undefined
  await history.record(
    HEALER,
    { type: 'put', key, value: 'last' },
    async () => (outcome = await put(url, key, 'last')),
  )
  return outcome?.index
}

/**
 * Waits until every server has applied this index and reported it to watchers. A witness applies nothing,
 * so its commit index counts.
 */
async function converged(
  { servers }: Fleet,
  { recorders }: ClusterMonitor,
  index: number,
  end: number,
): Promise<boolean> {
  while (performance.now() < end) {
    const standings = await Promise.all(servers.map((server) => fetchStatus(server)))
    const isThere = servers.map(({ isWitness }, i) => {
      const { commitIndex = 0, appliedIndex = 0 } = standings[i] ?? {}
      return (isWitness ? commitIndex : appliedIndex) >= index
    })
    const full = servers.filter(({ isWitness }) => !isWitness)
    const isReported = full.every((server) => (recorders.get(server)?.through ?? 0) >= index)
    if (isReported && isThere.every(Boolean)) return true
    await sleep(50)
  }
  return false
}
