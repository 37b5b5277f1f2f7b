import { setTimeout as sleep } from 'node:timers/promises'
import type { Fleet } from './fleet.ts'
import type { Leaders } from './leaders.ts'
import { fetchMembership } from './memberships.ts'
import { Recorder } from './recorder.ts'
import type { Server } from './server.ts'
import { fetchStatus } from './status.ts'

const POLL_INTERVAL_MS = 100

/** Polls the status and the members of every server, and records its changes. */
export class ClusterMonitor {
  readonly recorders = new Map<Server, Recorder>()
  readonly #asking = new Map<Server, Promise<void>>()
  readonly #finished: Promise<void>
  #isStopped = false

  constructor(
    private readonly fleet: Fleet,
    private readonly leaders: Leaders,
  ) {
    this.#finished = this.#run()
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#finished
    await Promise.all(this.#asking.values())
    await Promise.all([...this.recorders.values()].map((recorder) => recorder.stop()))
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      const { servers } = this.fleet
      for (const server of servers) {
        if (!server.isWitness && !this.recorders.has(server))
          this.recorders.set(server, new Recorder(server))
        // A server that does not answer must not delay the others.
        if (!this.#asking.has(server)) this.#asking.set(server, this.#ask(server))
      }
      for (const [server, recorder] of this.recorders) {
        if (!servers.includes(server)) void recorder.stop()
      }
      await sleep(POLL_INTERVAL_MS)
    }
  }

  async #ask(server: Server): Promise<void> {
    const [standing, membership] = await Promise.all([fetchStatus(server), fetchMembership(server)])
    this.#asking.delete(server)
    // Another server may have taken its place.
    if (!this.fleet.servers.includes(server)) return
    if (standing?.id === server.id) this.leaders.observe(standing)
    if (membership !== undefined) this.fleet.memberships.observe(server.id, membership)
  }
}
