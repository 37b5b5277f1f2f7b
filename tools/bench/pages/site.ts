import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { compile } from '../../rig/bundle.ts'
import { Caller, type Functions } from '../../rig/calls.ts'
import { startNode, WITH_CHANNEL } from '../../rig/child.ts'
import { Nginx } from '../../rig/nginx.ts'
import { freePorts } from '../../rig/ports.ts'
import { installLibraries } from '../harness/libraries.ts'
import type { Environment } from '../harness/server.ts'
import { startRedis } from '../jobs/databases.ts'
import type { Settings } from './applications.ts'
import { range, type System } from './lists.ts'
import type { ServerCalls } from './server.ts'
import type { VisitorCalls } from './visitors.ts'

const LIBRARIES = ['@socket.io/redis-adapter@8.3.0', 'ioredis@5.11.1']

/** A proxy has two sockets for a page. With this many, it needs no more file descriptors than a server of 10,000. */
const PAGES_PER_PROXY = 5000

/** The servers of one system, and their open pages. */
export class Site {
  readonly #stops: (() => unknown)[] = []
  readonly servers: Caller<ServerCalls>[] = []
  readonly visitors: Caller<VisitorCalls>
  /** The memory of a single server before its first page. */
  emptyBytes = 0
  /** The version of the last write. */
  version = 0

  constructor(
    private readonly system: System,
    readonly pages: number,
    private readonly environment: Environment,
  ) {
    this.visitors = this.#launch('visitors')
  }

  async openAlone(): Promise<void> {
    const address = await this.#serve({})
    this.emptyBytes = await this.servers[0]!.call('bytes')
    await this.visitors.call('open', this.system, [address], this.pages)
  }

  async openBehindNginx(): Promise<void> {
    const directory = mkdtempSync(join(this.environment.directory, 'pages-'))
    this.#stops.push(() => rmSync(directory, { recursive: true }))
    const three = await (this.system === 'rxraft' ? replicasIn(directory) : this.#redis(directory))
    const upstreams = await Promise.all(three.map((settings) => this.#serve(settings)))
    const proxies: string[] = []
    while (proxies.length * PAGES_PER_PROXY < this.pages) {
      const nginx = await Nginx.start({ upstreams, connections: 3 * PAGES_PER_PROXY })
      this.#stops.push(() => nginx.stop())
      proxies.push(`127.0.0.1:${nginx.port}`)
    }
    await this.visitors.call('open', this.system, proxies, this.pages)
  }

  /** The processor time of all servers so far. */
  async cpuMs(): Promise<number> {
    const times = await Promise.all(this.servers.map((server) => server.call('cpuMs')))
    return times.reduce((sum, time) => sum + time)
  }

  async stop(): Promise<void> {
    // The pages go first, or they would all dial again.
    await this.#stops.shift()!()
    for (const stop of this.#stops.reverse()) await stop()
  }

  async #redis(directory: string): Promise<Partial<Settings>[]> {
    const libraries = join(this.environment.directory, 'page-libraries')
    installLibraries(libraries, LIBRARIES)
    const redis = await startRedis(directory)
    this.#stops.push(() => redis.stop())
    return range(3).map(() => ({ redis: { address: redis.address, libraries } }))
  }

  #serve(settings: Partial<Settings>): Promise<string> {
    const server = this.#launch<ServerCalls>('server')
    this.servers.push(server)
    return server.call('start', this.system, { ...settings, users: this.pages })
  }

  #launch<T extends Functions<T>>(name: 'server' | 'visitors'): Caller<T> {
    const { profiles } = this.environment
    const folder = profiles && join(profiles, `${this.system}-${name}`)
    const profiling = folder ? ['--cpu-prof', `--cpu-prof-dir=${folder}`] : []
    const program = compile(`tools/bench/pages/${name}.ts`, { rxraft: 'dist' })
    const env = { ...process.env, NODE_ENV: 'production' }
    const child = startNode(['--expose-gc', ...profiling, program], { ...WITH_CHANNEL, env })
    this.#stops.push(() => {
      if (child.process.connected) child.process.disconnect()
      return child.endWithin(20_000)
    })
    return new Caller<T>(child.process)
  }
}

async function replicasIn(parent: string): Promise<Partial<Settings>[]> {
  const discover = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  return discover.map((listen, i) => ({
    replica: { directory: join(parent, String(i)), listen, discover },
  }))
}
