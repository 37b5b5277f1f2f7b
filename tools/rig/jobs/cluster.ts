import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { DriverName } from 'rxraft/machine/sqlite'
import { freePorts } from '../ports.ts'
import { Daemon } from '../daemon.ts'
import { waitFor } from '../eventually.ts'
import { bundle } from '../bundle.ts'

export interface ServerConfig {
  readonly id: string
  readonly peers: Readonly<Record<string, string>>
  readonly clients: Readonly<Record<string, string>>
  readonly directory: string
  /** Keeps the state in SQLite. */
  readonly driver?: DriverName | undefined
  readonly options: {
    snapshotEntries?: number
    snapshotTailBytes?: number
    fingerprintEntries?: number
  }
}

export interface JobCluster {
  /** The addresses for clients, with commas between them. */
  readonly address: string
  readonly servers: readonly Daemon[]
  /** For a member that is not started. */
  configOf(id: string): ServerConfig
  /** Returns the server that was elected last. */
  leader(): Promise<Daemon>
  stop(): Promise<unknown>
}

/** Starts processes that serve `rxraft/coordination`, and waits for a leader among them. */
export async function startCluster(
  directory: string,
  {
    size = 3,
    started = Infinity,
    driver = undefined as DriverName | undefined,
    nodeArgs = [] as readonly string[],
    program = new URL('server.ts', import.meta.url),
  } = {},
  options: ServerConfig['options'] = {},
): Promise<JobCluster> {
  const script = await bundle(program, directory)
  const ids = [...'abcde'].slice(0, size)
  const addresses = async () =>
    Object.fromEntries((await freePorts(size)).map((port, i) => [ids[i]!, `127.0.0.1:${port}`]))
  const [peers, clients] = [await addresses(), await addresses()]
  const configOf = (id: string): ServerConfig => ({
    id,
    peers,
    clients,
    directory,
    driver,
    options,
  })
  const servers = ids.slice(0, started).map((id) => {
    const config = JSON.stringify(configOf(id))
    return new Daemon(process.execPath, [...nodeArgs, script, config], join(directory, `${id}.log`))
  })
  const leader = () =>
    waitFor(
      'leader',
      async () => servers[ids.indexOf(await readFile(join(directory, 'leader'), 'utf8'))],
    )
  const stop = () => Promise.all(servers.map((server) => server.end('SIGTERM')))
  try {
    if (servers.length > 0) await leader()
  } catch (error) {
    await stop()
    throw error
  }
  return { address: Object.values(clients).join(), servers, configOf, leader, stop }
}
