import { memory } from 'rxraft/storage/memory'
import { network, type NetworkOptions } from 'rxraft/transport/memory'
import { freePorts } from '../../tools/rig/ports.ts'
import { start, type Running } from './support.ts'
import { eventually } from '../../tools/rig/eventually.ts'

export interface Cluster {
  /** Addresses of each server, as the configuration stores them. */
  readonly places: Readonly<Record<string, string>>
  readonly server: (id: string) => Running
  /** Waits for a leader that can change the members. */
  readonly leader: () => Promise<Running>
  /** Waits for a leader, and resolves with an initial member that follows it. */
  readonly follower: () => Promise<Running>
}

/**
 * Starts servers in this process, with their HTTP API. `founders` are the initial members, `others`
 * belong to no cluster yet.
 */
export async function cluster(
  founders: string,
  others = '',
  more = {},
  links: NetworkOptions = {},
): Promise<Cluster> {
  const ids = [...founders, ...others]
  const ports = await freePorts(ids.length)
  const places = Object.fromEntries(
    ids.map((id, i) => [id, `127.0.0.1:${7001 + i} http://127.0.0.1:${ports[i]}`]),
  )
  const members = [...founders]
  const addresses = Object.fromEntries(members.map((id) => [id, places[id]!]))
  const net = network(links)
  const servers = new Map<string, Running>()
  for (const [i, id] of ids.entries()) {
    const founding = founders.includes(id) ? { members, addresses } : { members: [], addresses: {} }
    const adapters = { transport: net.join(id), storage: memory() }
    const times = { heartbeat: 20, electionTimeout: [100, 200] } as const
    servers.set(
      id,
      await start({ id, ...founding, ...adapters, ...times, ...more, port: ports[i]! }),
    )
  }
  const server = (id: string): Running => servers.get(id)!
  const leads = async (running: Running): Promise<boolean> => {
    const { role, commitIndex } = (await running.ask('/status')).json
    return role === 'leader' && Number(commitIndex) > 0
  }
  const find = (isLeader: boolean) =>
    eventually(async () => {
      const all = [...servers.values()]
      const leading = await Promise.all(all.map(leads))
      const isFound = (i: number) => leading[i] === isLeader && (isLeader || i < founders.length)
      return leading.includes(true) ? all.find((_, i) => isFound(i)) : undefined
    })
  return { places, server, leader: () => find(true), follower: () => find(false) }
}
