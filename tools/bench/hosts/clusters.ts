import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { bundle } from '../../rig/bundle.ts'
import { freePorts } from '../../rig/ports.ts'
import { Daemon } from '../../rig/daemon.ts'
import { etcd, STATUS_REQUEST } from '../stores/etcd.ts'
import { httpCall } from '../stores/httpCall.ts'
import { waitFor } from '../../rig/eventually.ts'
import type { Store } from '../stores/store.ts'
import { Child } from '../../rig/child.ts'
import type { Network } from './network.ts'
import type { Settings, Status } from './program.ts'
import { slowDisk } from '../../rig/slowDisk.ts'

/** Three servers with default options. Each one accepts writes. */
export interface Cluster extends Store {
  readonly servers: readonly Daemon[]
  termOf(address: string): Promise<number>
  /** Adds this time to each sync of each server. Returns a function that ends that. */
  slowSyncs(ms: number): Promise<() => Promise<unknown>>
}

export async function replicas(directory: string, { expose }: Network): Promise<Cluster> {
  const home = mkdtempSync(join(directory, 'hosts-'))
  const program = await bundle(new URL('program.ts', import.meta.url), home)
  const disk = slowDisk(home)
  const [ports, peerPorts] = [await freePorts(3), await freePorts(3)]
  const local = (port: number): string => `127.0.0.1:${port}`
  const discover = (await Promise.all(peerPorts.map(expose))).map(local)
  const addresses = ports.map(local)
  const servers = ports.map((port, i) => {
    const places = { listen: local(peerPorts[i]!), advertise: discover[i]!, discover }
    const settings: Settings = { ...places, port, directory: join(home, `s${i}`) }
    const args = [program, JSON.stringify(settings)]
    return new Daemon(process.execPath, args, join(home, `s${i}.log`), { env: disk.env })
  })
  const statusOf = async (address: string): Promise<Status> =>
    JSON.parse((await httpCall(address, { method: 'GET', path: '/', body: '' })).body) as Status
  return {
    name: 'rxraft',
    addresses,
    servers,
    put: () => ({ method: 'POST', path: '/', body: '' }),
    leader: () =>
      waitFor('leader of three voters', async () => {
        const all = await Promise.all(addresses.map(statusOf))
        const found = all.findIndex(({ id }) =>
          all.every(({ leader, voters }) => leader === id && voters === 3),
        )
        return found < 0 ? undefined : found
      }),
    termOf: async (address) => (await statusOf(address)).term,
    slowSyncs: (ms) => {
      disk.delay(ms)
      return Promise.resolve(() => Promise.resolve(disk.delay(0)))
    },
    kill: (server) => servers[server]!.end('SIGKILL'),
    restart: (server) => servers[server]!.restart(),
    stop: async () => {
      await Promise.all(servers.map((server) => server.end('SIGKILL')))
      rmSync(home, { recursive: true, force: true })
    },
  }
}

export async function etcdServers(directory: string, { expose }: Network): Promise<Cluster> {
  const store = await etcd(directory, expose)
  return {
    ...store,
    termOf: async (address) => {
      const { body } = await httpCall(address, STATUS_REQUEST)
      return Number((JSON.parse(body) as { raftTerm: string }).raftTerm)
    },
    slowSyncs: async (ms) => {
      const ends = await Promise.all(store.servers.map(({ pid }) => traceSyncs(pid, ms)))
      return () => Promise.all(ends.map((end) => end()))
    },
  }
}

/** This host cannot impose a condition on a cluster. */
export class NotImposed extends Error {}

/** A program in Go calls the kernel without the C library, so only a tracer can delay its syncs. */
async function traceSyncs(pid: number, ms: number): Promise<() => Promise<unknown>> {
  if (spawnSync('strace', ['-V']).status !== 0) throw new NotImposed('strace is not installed')
  const syncs = 'fsync,fdatasync'
  const rules = [`--trace=${syncs}`, `--inject=${syncs}:delay_enter=${ms * 1_000}`]
  const tracer = new Child('strace', ['-f', '-o', '/dev/null', ...rules, '-p', String(pid)])
  const line = await tracer.until(() => tracer.lines('stderr')[0], 'strace to attach')
  if (!line.includes('attached')) throw new NotImposed(line)
  return () => tracer.end('SIGTERM')
}
