import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Load } from './load.ts'
import type { Measurement } from './meter.ts'
import { freePort, freePorts } from '../../rig/ports.ts'
import { launch, type Environment, type Server, type Subject } from './server.ts'
import type { Memory, WorkerConfig } from './worker.ts'

/** The measurements of one run. */
export interface Outcome {
  /** Durable commits per second. */
  readonly rate: number
  /** Latencies, in ms from submitting a command to its result. */
  readonly p50: number
  readonly p99: number
  readonly p999: number
  readonly max: number
  /** CPU time per commit, in µs, summed over all servers. */
  readonly cpu: number
  /** One for each server, the leader first. */
  readonly processes: readonly Usage[]
}

export interface Usage {
  /** Seconds of CPU time per second. */
  readonly cpu: number
  /** Bytes. */
  readonly rss: number
}

const IDS = ['a', 'b', 'c']

/** Starts the subject as a cluster of new processes on empty disks. */
export async function start(subject: Subject, environment: Environment): Promise<Cluster> {
  const directory = mkdtempSync(join(environment.directory, `${subject.name}-`))
  const ports = await freePorts(IDS.length)
  const members = IDS.map((id, i) => ({ id, port: ports[i]! }))
  const found = { members, directory, mode: subject.mode, joins: false }
  const servers = IDS.map((id) => launch(subject, { ...found, id }, environment))
  try {
    const leads = await Promise.all(servers.map((server) => server.call('start')))
    const leader = leads.indexOf(true)
    if (leader < 0) throw new Error(`${subject.name}: no server became leader`)
    const first = <T>(all: readonly T[]): T[] => [
      all[leader]!,
      ...all.filter((_, i) => i !== leader),
    ]
    const add = (config: Pick<WorkerConfig, 'id' | 'members'>): Server =>
      launch(subject, { ...found, ...config, joins: true }, environment)
    return new Cluster(directory, members, first(servers), add)
  } catch (error) {
    await Promise.all(servers.map((server) => server.stop()))
    rmSync(directory, { recursive: true, force: true })
    throw error
  }
}

/** Time until a new load runs evenly. */
const SETTLE_MS = 300

/** The processes of a running cluster that has a leader. */
export class Cluster {
  constructor(
    /** Holds one directory for each server, named by its id. */
    readonly directory: string,
    private readonly members: WorkerConfig['members'],
    /** The leader comes first. */
    private readonly servers: Server[],
    private readonly launch: (config: Pick<WorkerConfig, 'id' | 'members'>) => Server,
  ) {}

  /** Starts a load, and waits until it runs evenly. */
  async startLoad(load: Load): Promise<void> {
    await this.#leader.call('drive', load)
    await sleep(SETTLE_MS)
  }

  /** Stops the load, and waits for the last results. */
  async stopLoad(): Promise<void> {
    await this.#leader.call('rest')
  }

  /** Measures the running load while `work` runs. */
  async measureDuring(work: () => Promise<unknown>): Promise<Outcome> {
    await Promise.all(this.servers.map((server) => server.call('begin')))
    await work()
    return outcomeOf(await Promise.all(this.servers.map((server) => server.call('end'))))
  }

  /** Starts a load, measures it for `seconds`, and stops it. */
  async measure(load: Load, seconds: number): Promise<Outcome> {
    await this.startLoad(load)
    const measured = await this.measureDuring(() => sleep(seconds * 1000))
    await this.stopLoad()
    return measured
  }

  memory(): Promise<readonly Memory[]> {
    return Promise.all(this.servers.map((server) => server.call('memory')))
  }

  /** Runs an action of the subject's script on the leader. */
  runOnLeader(act: string, argument?: unknown): Promise<unknown> {
    return this.#leader.call('act', act, argument)
  }

  /** Ends a follower with `kill -9`, and starts it again on the same disk. */
  async restartFollower(): Promise<Server> {
    const follower = (this.servers[1] = await this.servers[1]!.relaunch())
    await follower.call('start')
    return follower
  }

  /** Runs an action of the subject's script on all servers at once. */
  runOnAll(act: string, argument?: unknown): Promise<unknown[]> {
    return Promise.all(this.servers.map((server) => server.call('act', act, argument)))
  }

  /** Starts one more server on an empty disk. It is no member yet. */
  async add(id: string): Promise<AddedServer> {
    const port = await freePort()
    const server = this.launch({ id, members: [...this.members, { id, port }] })
    await server.call('start')
    const stop = async (): Promise<void> => {
      await server.stop()
      rmSync(join(this.directory, id), { recursive: true, force: true })
    }
    const ask = (act: string): Promise<unknown> => server.call('act', act)
    return { address: `127.0.0.1:${port}`, ask, stop }
  }

  /** Stops all processes and removes their files. */
  async stop(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()))
    rmSync(this.directory, { recursive: true, force: true })
  }

  get #leader(): Server {
    return this.servers[0]!
  }
}

/** A running server that is not a member yet. */
export interface AddedServer {
  readonly address: string
  ask(act: string): Promise<unknown>
  stop(): Promise<void>
}

function outcomeOf(all: readonly Measurement[]): Outcome {
  const { rate, p50, p99, p999, max } = all[0]!
  const seconds = all.reduce((sum, { cpu }) => sum + cpu, 0)
  return { rate, p50, p99, p999, max, cpu: (seconds / rate) * 1e6, processes: all }
}
