import { Caller } from '../../rig/calls.ts'
import { compile } from '../../rig/bundle.ts'
import { startNode, WITH_CHANNEL } from '../../rig/child.ts'
import { Processes } from '../../rig/processes.ts'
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
  readonly #processes = new Processes()

  constructor(
    readonly directory: string,
    private readonly peers: Readonly<Record<string, string>>,
    private readonly program: string,
  ) {
    this.ids = Object.keys(peers)
  }

  start(id: string): void {
    const program = compile(this.program, { rxraft: 'dist' })
    const args = ['--no-warnings', program, id, this.directory, JSON.stringify(this.peers)]
    const child = this.#processes.add(id, startNode(args, WITH_CHANNEL))
    const server: Server = new Caller(child.process)
    child.process.on('message', ({ event }: { event?: string }) => {
      if (event === 'ready' && !child.process.killed) this.ready.set(id, server)
      if (event === 'restored') this.counts.copies++
      if (event !== 'elected') return
      this.leader = id
      this.counts.leaders++
    })
    child.process.on('exit', (code, signal) => {
      this.ready.delete(id)
      if (signal !== 'SIGKILL') this.problems.push(`${id} stopped by itself with ${code ?? signal}`)
    })
  }

  async kill(...ids: readonly string[]): Promise<void> {
    const running = ids.filter((id) => this.#processes.current.get(id)?.isRunning)
    this.counts.kills += running.length
    await Promise.all(running.map((id) => this.#processes.end(id)))
  }
}
