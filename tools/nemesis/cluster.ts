import { randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { seeded } from '../../extensions/testing/seeded.ts'
import type { Cleanup } from './cleanup.ts'
import { mountDisk } from './disk.ts'
import { Fleet, type Build } from './fleet.ts'
import type { Capabilities } from './capabilities.ts'
import type { Memberships } from './memberships.ts'
import { loopback, namespaces, type Site } from './network.ts'
import { ProcessFaults } from './processFaults.ts'
import { placesOf } from './schedule.ts'
import { Server } from './server.ts'

/**
 * A short log, so that servers take snapshots all the time and late ones receive them. Its files are small,
 * so that a full disk matters soon.
 */
const LIMITS = ['--snapshot-entries', '400', '--snapshot-tail', '8192', '--segment', '262144']

export const CLIENTS_SECRET = randomBytes(32).toString('hex')

/** Creates `count` servers without starting them, and places for more. Their files are under `directory`. */
export async function fleetOf(
  count: number,
  directory: string,
  means: Capabilities,
  memberships: Memberships,
  cleanup: Cleanup,
  seed: number,
): Promise<Fleet> {
  const names = [...'abcdefghi'.slice(0, placesOf(count))]
  const sites = means.hasNamespaces ? namespaces(names, cleanup) : await loopback(names)
  const random = seeded(seed + count)
  // In half of the clusters, one of the initial members is a witness.
  const witness = random() < 0.5 ? undefined : Math.floor(random() * count)
  const build = builder(directory, sites, means, cleanup, random)
  const [homes, spare] = [sites.slice(0, count), sites.slice(count)]
  const members = homes.flatMap((site, i) => memberOf(site, i === witness))
  const initialServers = homes.map((site, i) => build(site, site.id, members, i === witness))
  return new Fleet(build, initialServers, spare, memberships, count, cleanup)
}

function builder(
  directory: string,
  sites: readonly Site[],
  means: Capabilities,
  cleanup: Cleanup,
  random: () => number,
): Build {
  const secret = join(directory, 'secret')
  writeFileSync(secret, randomBytes(32).toString('hex'))
  const clientsSecret = join(directory, 'clients-secret')
  writeFileSync(clientsSecret, CLIENTS_SECRET)
  const homes = new Map<Site, { readonly disk: string; readonly faults: ProcessFaults }>()
  for (const site of sites) {
    const disk = join(directory, site.id)
    mkdirSync(disk)
    if (means.kinds.includes('fullDisk')) mountDisk(disk, cleanup)
    homes.set(site, { disk, faults: new ProcessFaults(directory, site.id, means.libraries) })
  }
  return (site, id, args, isWitness) => {
    const { disk, faults } = homes.get(site)!
    // Some servers forward requests to the leader, the others redirect clients to it.
    const forwarding = random() < 0.5 ? [] : ['--no-forward']
    const clients = [
      '--clients',
      `${site.host}:${site.clientPort}`,
      '--clients-secret-file',
      clientsSecret,
    ]
    const all = [
      ...args,
      ...LIMITS,
      ...forwarding,
      ...clients,
      '--secret-file',
      secret,
      '--http-open',
    ]
    const server = new Server(id, site, disk, faults, all, isWitness)
    // The directory must exist before a fault can fill the disk.
    mkdirSync(server.data)
    return server
  }
}

const memberOf = ({ id, host, peerPort, httpPort }: Site, isWitness: boolean): string[] => [
  '--member',
  `${id}=${host}:${peerPort},http://${host}:${httpPort}${isWitness ? ',witness' : ''}`,
]
