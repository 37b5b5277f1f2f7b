import { Caller } from '../../rig/calls.ts'
import { compile } from '../../rig/bundle.ts'
import { startNode, WITH_CHANNEL, type Child } from '../../rig/child.ts'
import type { Functions } from './server.ts'

export type Server = Caller<Functions>

/** The processes of a cluster, which run the built package. */
export class Fleet {
  readonly counts = { kills: 0, killsInCopy: 0, copies: 0, leaders: 0 }
  readonly problems: string[] = []
  /** The servers that have caught up since their start. */
  readonly ready = new Map<string, Server>()
  readonly ids: readonly string[]
  leader = 'a'
  readonly #children = new Map<string, Child>()

  constructor(
    readonly directory: string,
    private readonly peers: Readonly<Record<string, string>>,
  ) {
    this.ids = Object.keys(peers)
  }

  start(id: string): void {
    const program = compile('tools/nemesis/sqlite/server.ts', { rxraft: 'dist' })
    const args = ['--no-warnings', program, id, this.directory, JSON.stringify(this.peers)]
    const child = startNode(args, WITH_CHANNEL)
    this.#children.set(id, child)
    const server: Server = new Caller(child.process)
    // A call to a dying process fails at its exit.
    child.process.on('error', () => {})
    child.process.on('message', ({ event }: { event?: string }) => {
      if (event === 'ready' && !child.process.killed) this.ready.set(id, server)
      if (event === 'restored') this.counts.copies++
      if (event !== 'elected') return
      this.leader = id
      this.counts.leaders++
    })
    child.process.on('exit', (code, signal) => {
      this.ready.delete(id)
      this.#children.delete(id)
      if (signal !== 'SIGKILL') this.problems.push(`${id} stopped by itself with ${code ?? signal}`)
    })
  }

  async kill(...ids: readonly string[]): Promise<void> {
    const children = ids.flatMap((id) => this.#children.get(id) ?? [])
    this.counts.kills += children.length
    await Promise.all(children.map((child) => child.end()))
  }
}
