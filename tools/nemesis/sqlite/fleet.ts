import { fork, type ChildProcess } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { Caller } from '../../rig/calls.ts'
import type { Functions } from './server.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))

export type Server = Caller<Functions>

/** The processes of a cluster, which run the built package. */
export class Fleet {
  readonly counts = { kills: 0, killsInCopy: 0, copies: 0, leaders: 0 }
  readonly problems: string[] = []
  /** The servers that have caught up since their start. */
  readonly ready = new Map<string, Server>()
  readonly ids: readonly string[]
  leader = 'a'
  readonly #children = new Map<string, ChildProcess>()

  constructor(
    readonly directory: string,
    private readonly peers: Readonly<Record<string, string>>,
  ) {
    this.ids = Object.keys(peers)
  }

  start(id: string): void {
    const child = fork(here('server.ts'), [id, this.directory, JSON.stringify(this.peers)], {
      execArgv: ['--import', 'tsx', '--no-warnings'],
      env: { ...process.env, TSX_TSCONFIG_PATH: here('../../bench/tsconfig.built.json') },
    })
    this.#children.set(id, child)
    const server: Server = new Caller(child)
    // A call to a dying process fails at its exit.
    child.on('error', () => {})
    child.on('message', ({ event }: { event?: string }) => {
      if (event === 'ready' && !child.killed) this.ready.set(id, server)
      if (event === 'restored') this.counts.copies++
      if (event !== 'elected') return
      this.leader = id
      this.counts.leaders++
    })
    child.on('exit', (code, signal) => {
      this.ready.delete(id)
      this.#children.delete(id)
      if (signal !== 'SIGKILL') this.problems.push(`${id} stopped by itself with ${code ?? signal}`)
    })
  }

  async kill(...ids: readonly string[]): Promise<void> {
    const children = ids.flatMap((id) => this.#children.get(id) ?? [])
    for (const child of children) child.kill('SIGKILL')
    this.counts.kills += children.length
    // `events.once` would reject at the error of a call that is sent meanwhile.
    await Promise.all(children.map((child) => new Promise((done) => child.once('exit', done))))
  }
}
