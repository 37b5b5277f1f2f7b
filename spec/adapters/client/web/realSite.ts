import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { TestContext } from 'vitest'
import { WebSocket } from 'ws'
import { connect } from 'rxraft/client'
import { compile } from '../../../../tools/rig/bundle.ts'
import { startNode, type Child } from '../../../../tools/rig/child.ts'
import { Nginx, type NginxOptions } from '../../../../tools/rig/nginx.ts'
import { freePorts } from '../../../../tools/rig/ports.ts'
import { removeDirectory } from '../../../support/removeDirectory.ts'
import { authority } from '../../transport/certificates.ts'
import { realLink } from './realLink.ts'
import type { Place, ServerState } from './shopProcess.ts'
import type { LinkSpeed } from './virtualLink.ts'

interface Path {
  readonly nginx?: Omit<NginxOptions, 'upstreams'>
  readonly isPortShared?: boolean
}

const tls = authority().issue([])

export const PATHS: Record<string, Path> = {
  'direct connections': {},
  'nginx with round robin': { nginx: {} },
  'nginx with ip_hash': { nginx: { balance: 'ip_hash' } },
  'nginx with TLS': { nginx: { tls } },
  'the shared port of node:cluster': { isPortShared: true },
}

class TrustingSocket extends WebSocket {
  constructor(url: string, protocols: string[]) {
    super(url, protocols, { ca: tls.ca as string, checkServerIdentity: () => undefined as never })
  }
}

const local = (port: number) => `127.0.0.1:${port}`

/** Three server processes, and what lies between them and their clients. */
export class RealSite {
  readonly servers: ServerState[] = []
  nginx: Nginx | undefined
  readonly #supervisor: Child
  #ports: number[] = []

  private constructor(
    private readonly path: Path,
    private readonly places: readonly Place[],
    private readonly test: TestContext,
  ) {
    const program = compile('spec/adapters/client/web/shopProcess.ts', { rxraft: 'sources' })
    this.#supervisor = startNode([program], { detached: true })
    test.onTestFinished(async () => void (await this.#supervisor.end()))
    test.onTestFailed(() => console.error(test.task.name, this.servers, this.#supervisor.stderr))
    createInterface(this.#supervisor.process.stdout!).on('line', (line) => {
      const change = JSON.parse(line) as ServerState
      Object.assign(this.servers[change.index]!, change)
    })
  }

  static async open(path: Path, test: TestContext): Promise<RealSite> {
    const directory = mkdtempSync(join(tmpdir(), 'rxraft-site-'))
    test.onTestFinished(() => removeDirectory(directory))
    const [ports, discover] = [await freePorts(3), (await freePorts(3)).map(local)]
    const places = discover.map((listen, index): Place => ({
      index,
      port: ports[path.isPortShared ? 0 : index]!,
      options: path.isPortShared
        ? { directory, sameHost: true }
        : {
            directory: join(directory, String(index)),
            discover,
            listen,
            bootstrap: { until: '2999-01-01' },
          },
    }))
    const site = new RealSite(path, places, test)
    await Promise.all(places.map(({ index }) => site.start(index)))
    return site
  }

  find(role: 'leader' | 'follower'): Promise<ServerState> {
    const hasRole = ({ isLeader }: ServerState) => isLeader === (role === 'leader')
    return this.#supervisor.until(() => this.servers.find(hasRole), `a ${role}`)
  }

  /** Opens the path. Where it has a first choice, that is `home`. */
  async publish(home: ServerState, speed?: LinkSpeed): Promise<void> {
    this.#ports = [...new Set([this.places[home.index]!, ...this.places].map(({ port }) => port))]
    if (this.path.nginx) {
      // `ip_hash` sends 127.0.0.1 to the last of three.
      const upstreams = this.#ports.map(local).reverse()
      const nginx = (this.nginx = await Nginx.start({ ...this.path.nginx, upstreams }))
      this.test.onTestFinished(() => nginx.stop())
      this.#ports = [nginx.port]
    }
    if (speed) this.#ports = await Promise.all(this.#ports.map((port) => this.#link(port, speed)))
  }

  readonly client = (options: { connectTimeout?: number } = {}) => {
    const hasTls = this.path.nginx?.tls !== undefined
    const servers = this.#ports.map((port) => `${hasTls ? 'wss' : 'ws'}://${local(port)}/clients`)
    const client = connect({
      servers,
      cluster: 'shop',
      ...options,
      ...(hasTls && { WebSocket: TrustingSocket }),
    })
    this.test.onTestFinished(() => client.close())
    return client
  }

  async start(index: number): Promise<void> {
    this.servers[index] = { index }
    this.#supervisor.process.stdin!.write(`${JSON.stringify(this.places[index])}\n`)
    await this.#supervisor.until(() => this.servers[index]!.isListening, `server ${index}`)
  }

  /** Returns the exit code, or the signal that has ended the server. */
  end(server: ServerState, signal: NodeJS.Signals): Promise<ServerState['exit']> {
    process.kill(server.pid!, signal)
    return this.#supervisor.until(() => server.exit, `the exit of server ${server.index}`)
  }

  async cutOff(server: ServerState): Promise<void> {
    process.kill(server.pid!, 'SIGUSR2')
    await this.#supervisor.until(() => server.isCutOff, `the cut of server ${server.index}`)
  }

  async #link(port: number, speed: LinkSpeed): Promise<number> {
    const link = realLink(port, speed).listen(0, '127.0.0.1')
    this.test.onTestFinished(() => void link.close())
    await once(link, 'listening')
    return (link.address() as AddressInfo).port
  }
}
