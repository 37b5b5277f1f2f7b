import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { onTestFailed } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { Child, startNode, type ChildOptions, type Exit } from '../../tools/rig/child.ts'
import { isReady, Processes } from '../../tools/rig/processes.ts'

export const cli = fileURLToPath(new URL('../../dist/kv/cli.js', import.meta.url))

/** A process on a busy machine can stand still for the default timeout, and would lose its leadership. */
const STEADY_LEADER = '--election-timeout=1000-1500'

/** The program's own timeout, for tests that hold however often the leader changes. */
export const DEFAULT_TIMEOUT = '--election-timeout=150-300'

/** A command that reads its input must not wait for it. */
const NO_INPUT: ChildOptions = { stdio: ['ignore', 'pipe', 'pipe'] }

/** A running `rxraft serve` process. */
export interface Server extends Child {
  readonly id: string
  readonly http: string
  /** URL of the port for peers. */
  readonly peer: string
  readonly data: string
}

export interface Status {
  readonly id: string
  readonly role: string
  readonly term: number
  readonly leader?: string
  readonly commitIndex: number
  readonly appliedIndex: number
  /** Version 0.1 lacks it. */
  readonly isCaughtUp?: boolean
}

/**
 * A cluster of three processes on this machine, and further servers that can join it. Their data is
 * in a temporary directory.
 */
export class Servers {
  readonly ids = ['a', 'b', 'c'] as const
  readonly data = mkdtempSync(join(tmpdir(), 'rxraft-e2e-'))
  readonly #processes = new Processes<Server>()
  readonly running = this.#processes.current

  private constructor(
    private readonly others: readonly string[],
    private ports: readonly number[],
  ) {}

  static async create(others: readonly string[] = []): Promise<Servers> {
    const servers = await Servers.shared(others)
    servers.explainFailure()
    return servers
  }

  /** For several tests. Each of them must call `explainFailure`. */
  static async shared(others: readonly string[] = []): Promise<Servers> {
    return new Servers(others, await freePorts(6 + 2 * others.length))
  }

  /** Prints the output of all servers if the current test fails. */
  explainFailure(): void {
    onTestFailed(() => console.error(this.#processes.report()))
  }

  start(
    id: string,
    options: {
      args?: readonly string[]
      data?: string
      ports?: number[]
      /** Server of the cluster that this one joins. */
      contact?: string
      /** Initial members of the cluster. */
      founders?: readonly string[]
      /** Maximum number of file descriptors. Default: that of this process. */
      descriptors?: number
      /** Program of another version. Default: this version. */
      program?: string
      /** Flags of Node.js itself. */
      nodeFlags?: readonly string[]
    } = {},
  ): Server {
    const { args = [], data = join(this.data, id), contact, program = cli } = options
    const [listen, http] = options.ports ?? this.#portsOf(id)
    const founders = (options.founders ?? this.ids).flatMap((member) => [
      '--member',
      this.memberOf(member),
    ])
    const members = contact === undefined ? founders : ['--join', contact]
    const { descriptors } = options
    const limit = descriptors === undefined ? '' : `ulimit -n ${descriptors} && `
    const child = new Child(
      'sh',
      // prettier-ignore
      ['-c', `${limit}exec "$0" "$@"`, process.execPath, ...(options.nodeFlags ?? []), program, 'serve', '--id', id, '--data', data,
        '--listen', `127.0.0.1:${listen}`, '--http', `127.0.0.1:${http}`, ...members, STEADY_LEADER, ...args],
      NO_INPUT,
    )
    const server: Server = Object.assign(child, {
      id,
      http: `http://127.0.0.1:${http}`,
      peer: `http://127.0.0.1:${listen}`,
      data,
    })
    return this.#processes.add(id, server)
  }

  /** The member as an argument of the command line. */
  memberOf(id: string): string {
    const [raft, web] = this.#portsOf(id)
    return `${id}=127.0.0.1:${raft},http://127.0.0.1:${web}`
  }

  /** Gives new addresses to all servers that start later. */
  async move(): Promise<void> {
    this.ports = await freePorts(this.ports.length)
  }

  startAll(args: readonly string[] = []): void {
    for (const id of this.ids) this.start(id, { args })
  }

  stop(id: string, signal: NodeJS.Signals): Promise<Exit> {
    return this.#processes.end(id, signal)
  }

  /** Waits until all servers answer, and one leads and has applied what earlier leaders committed. */
  async leader(): Promise<Server> {
    return eventually(async () => {
      const alive = [...this.running.values()].filter(({ isRunning }) => isRunning)
      const statuses = await Promise.all(alive.map(statusOf))
      return !statuses.includes(undefined) && alive.find((_, i) => leads(statuses[i]!))
    }, 'a leader, and an answer of every server')
  }

  async close(): Promise<void> {
    await this.#processes.killAll()
    rmSync(this.data, { recursive: true, force: true })
  }

  #portsOf(id: string): [raft: number, http: number] {
    const i = [...this.ids, ...this.others].indexOf(id)
    return [this.ports[2 * i]!, this.ports[2 * i + 1]!]
  }
}

const leads = ({ role, commitIndex, isCaughtUp = true }: Status): boolean =>
  role === 'leader' && commitIndex > 0 && isCaughtUp

/** Runs the program until it exits. */
export async function rxraft(...args: readonly string[]): Promise<Exit & { output: string }> {
  const child = startNode([cli, ...args], NO_INPUT)
  return { ...(await child.exited), output: child.output() }
}

export async function statusOf(server: Server): Promise<Status | undefined> {
  try {
    const response = await fetch(`${server.http}/status`)
    return (await response.json()) as Status
  } catch {
    return undefined
  }
}

/** Waits until the server has a leader, and has caught up. */
export const whenReady = ({ id, http }: Pick<Server, 'id' | 'http'>): Promise<unknown> =>
  eventually(() => isReady(http), `${id} to be ready`, { within: 60_000 })

export const whenApplied = (server: Server, index: number): Promise<unknown> =>
  eventually(
    async () => ((await statusOf(server))?.appliedIndex ?? 0) >= index,
    `${server.id} to have applied ${index}`,
  )
