import { rmSync } from 'node:fs'
import type { Cleanup } from './cleanup.ts'
import type { Memberships } from './memberships.ts'
import type { Site } from './network.ts'
import type { Server } from './server.ts'

/** Creates a server at a site; `args` say how it joins the cluster. */
export type Build = (site: Site, id: string, args: readonly string[], isWitness?: boolean) => Server

const VOTING: readonly (string | undefined)[] = ['voter', 'witness']

/** All servers of a run. Each has a new id, but sites are used again. */
export class Fleet {
  readonly #servers = new Set<Server>()
  readonly #leaving = new Set<Server>()
  readonly #removed: Server[] = []
  /** Free sites, the one that became free last at the end. */
  readonly #free: Site[]
  readonly #names = new Map<Site, number>()
  readonly #changes = new Set<Promise<void>>()
  #isOver = false

  /** @param smallest Minimum number of voters that stay. */
  constructor(
    private readonly build: Build,
    initialServers: readonly Server[],
    spare: readonly Site[],
    readonly memberships: Memberships,
    private readonly smallest: number,
    cleanup: Cleanup,
  ) {
    this.#free = [...spare].reverse()
    for (const server of initialServers) this.#servers.add(server)
    cleanup.defer(() => this.servers.forEach((server) => server.close()))
  }

  /** Servers that run, including those that are joining or leaving. */
  get servers(): readonly Server[] {
    return [...this.#servers]
  }

  /** All servers of the run, including removed ones. */
  get all(): readonly Server[] {
    return [...this.#removed, ...this.#servers]
  }

  /** Servers that are not leaving. */
  get staying(): readonly Server[] {
    return this.servers.filter((server) => !this.#leaving.has(server))
  }

  /** Voters that are not leaving. */
  get voters(): readonly Server[] {
    return this.staying.filter(({ id }) => VOTING.includes(this.memberships.roleOf(id)))
  }

  /** Starts a new server that joins the cluster. Returns `undefined` if no site is free. */
  addServer(...flags: string[]): Server | undefined {
    const contact = this.voters[0]
    const site = contact === undefined ? undefined : this.#free.pop()
    if (contact === undefined || site === undefined) return undefined
    const generation = (this.#names.get(site) ?? 1) + 1
    this.#names.set(site, generation)
    const server = this.build(site, `${site.id}${generation}`, ['--join', contact.url, ...flags])
    this.#servers.add(server)
    server.start()
    return server
  }

  /** Marks a server as leaving. Returns false if too few voters would stay, or if it is leaving already. */
  markLeaving(server: Server): boolean {
    const { voters } = this
    if (!voters.includes(server) || voters.length <= this.smallest) return false
    this.#leaving.add(server)
    server.expectRemoval()
    return true
  }

  /** Stops a removed server for good, and frees its site. */
  async stopRemoved(server: Server): Promise<void> {
    if (!this.#servers.delete(server)) return
    this.#removed.push(server)
    await server.end()
    rmSync(server.data, { recursive: true, force: true })
    this.#free.push(server.site)
  }

  /** Remembers a membership change, which may outlast its fault. */
  track(work: Promise<void>): Promise<void> {
    this.#changes.add(work)
    return work.finally(() => this.#changes.delete(work))
  }

  /** Resolves when all membership changes are complete. */
  async finished(): Promise<void> {
    await Promise.all(this.#changes)
  }

  get isOver(): boolean {
    return this.#isOver
  }

  /** Stops all attempts to complete membership changes. */
  finish(): void {
    this.#isOver = true
  }
}
