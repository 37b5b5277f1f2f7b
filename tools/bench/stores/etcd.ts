import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../rig/ports.ts'
import { httpCall } from './httpCall.ts'
import { Daemon } from '../../rig/daemon.ts'
import { waitFor } from '../../rig/eventually.ts'
import type { Store } from './store.ts'

/** Says why etcd cannot be measured here; `undefined` if it can. */
export function etcdIsMissing(): string | undefined {
  const { error, status } = spawnSync('etcd', ['--version'])
  if (error === undefined && status === 0) return undefined
  return 'etcd is not installed, so there is no comparison with it (Debian: apt-get install etcd-server)'
}

export const STATUS_REQUEST = { method: 'POST', path: '/v3/maintenance/status', body: '{}' }

/** Starts three etcd servers on loopback with default settings. `expose` returns the port at which peers reach a port. */
export async function etcd(
  directory: string,
  expose = (port: number) => Promise.resolve(port),
): Promise<Store & { readonly servers: readonly Daemon[] }> {
  const home = mkdtempSync(join(directory, 'etcd-'))
  const names = ['s1', 's2', 's3']
  const ports = await freePorts(2 * names.length)
  const exposed = await Promise.all(names.map((_, i) => expose(ports[2 * i]!)))
  const peers = exposed.map((port) => `http://127.0.0.1:${port}`)
  const addresses = names.map((_, i) => `127.0.0.1:${ports[2 * i + 1]}`)
  const cluster = names.map((name, i) => `${name}=${peers[i]}`).join()
  const servers = names.map((name, i) => {
    const client = `http://${addresses[i]}`
    const args = [
      '--name',
      name,
      '--data-dir',
      join(home, name),
      '--log-level',
      'error',
      '--listen-peer-urls',
      `http://127.0.0.1:${ports[2 * i]}`,
      '--initial-advertise-peer-urls',
      peers[i]!,
      '--listen-client-urls',
      client,
      '--advertise-client-urls',
      client,
      '--initial-cluster',
      cluster,
      '--initial-cluster-state',
      'new',
      '--logger',
      'zap',
      // etcd refuses writes beyond this size. Its default of 2 GB is reached within minutes.
      `--quota-backend-bytes=${8 * 2 ** 30}`,
    ]
    return new Daemon('etcd', args, join(home, `${name}.log`))
  })
  return {
    name: 'etcd',
    addresses,
    servers,
    put: (key, value) => {
      const body = JSON.stringify({ key: btoa(key), value: btoa(value) })
      return { method: 'POST', path: '/v3/kv/put', body }
    },
    leader: () => waitFor('leader of etcd', () => agreedLeader(addresses)),
    kill: (server) => servers[server]!.end('SIGKILL'),
    restart: (server) => servers[server]!.restart(),
    stop: async () => {
      await Promise.all(servers.map((server) => server.end('SIGKILL')))
      rmSync(home, { recursive: true, force: true })
    },
  }
}

interface Status {
  readonly header: { readonly member_id: string }
  readonly leader?: string
}

/** Returns the leader if all servers agree on it. */
async function agreedLeader(addresses: readonly string[]): Promise<number | undefined> {
  const all = await Promise.all(addresses.map((address) => httpCall(address, STATUS_REQUEST)))
  const found = all.map(({ body }) => JSON.parse(body) as Status)
  const leader = found.findIndex(({ header }) => header.member_id === found[0]!.leader)
  const isAgreed = found.every((status) => status.leader === found[0]!.leader)
  return isAgreed && leader >= 0 ? leader : undefined
}
