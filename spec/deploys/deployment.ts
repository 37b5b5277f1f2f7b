import { buffer } from 'node:stream/consumers'
import { restoreCluster } from 'rxraft'
import { coordination } from 'rxraft/coordination'
import { expect } from 'vitest'
import { Callers } from './callers.ts'
import { beginsAlone, type Cell } from './cells.ts'
import type { Code, Release, Traffic } from './edit.ts'
import { combined, FIRST } from './releases.ts'
import { FINGERPRINT_ENTRIES, Servers, type Incarnation } from './servers.ts'

/** The server from which a restored cluster has its backup. */
const ORIGIN = 'origin'

function codeOf(release: Release, { kind, isPart }: Cell): Code {
  const code = release[kind]!
  if (!isPart) return code
  return (path) => combined({ app: code(path), ...coordination })
}

const trafficOf = ({ edit, isPart }: Cell): Traffic =>
  edit.traffic ?? { bookings: isPart ? 'named' : 'plain', hasJobs: isPart }

/** The cluster of one cell, and the steps that its operator takes. */
export class Deployment {
  readonly servers: Servers
  readonly callers: Callers
  readonly before: Code
  readonly after: Code
  /** The voters. */
  ids: readonly string[]

  constructor(
    readonly cell: Cell,
    directory: string,
  ) {
    this.ids = beginsAlone(cell) ? ['a'] : ['a', 'b', 'c']
    this.servers = new Servers(cell.past === 'restored' ? [ORIGIN] : this.ids, directory)
    this.callers = new Callers(this.servers, trafficOf(cell), cell.isPart)
    this.before = codeOf(cell.edit.before ?? FIRST, cell)
    this.after = codeOf(cell.edit.after, cell)
  }

  /** Runs the old code. Each past ends with commands that no snapshot covers. */
  async livePast(): Promise<void> {
    const { past } = this.cell
    await (past === 'restored' ? this.#restore() : this.#bootstrap())
    if (past === 'fingerprinted' || past === 'snapshots') await this.passFingerprints(1)
    if (past === 'snapshots') {
      for (const id of this.ids) {
        await this.snapshot(id)
        await this.callers.send(this.ids)
      }
    }
    if (this.cell.edit.hasFailure) await this.callers.forgetName('a')
    await this.callers.send(this.ids)
    await this.servers.time.pass(500)
  }

  async passFingerprints(count: number, ids = this.ids): Promise<void> {
    for (let i = 0; i < 2 * count; i++) await this.callers.send(ids, FINGERPRINT_ENTRIES / 2 + 1)
  }

  snapshot = (id: string) =>
    this.servers.finish(this.servers.at(id).node.snapshot(), `a snapshot of ${id}`)

  othersThan = (id: string): string[] => this.ids.filter((other) => other !== id)

  /** Starts a server anew on its disk. The others get commands while it is down, and while it starts. */
  async restart(id: string, code: Code): Promise<Incarnation> {
    await this.servers.stop(id)
    await this.#keepBusy(this.othersThan(id))
    this.servers.launch(id, code)
    await this.#keepBusy(this.othersThan(id))
    return this.servers.started(id)
  }

  /** Stops all voters, and then starts all. A voter waits in vain if the others stop. */
  async restartAll(code: Code): Promise<readonly Incarnation[]> {
    const { servers, ids } = this
    await Promise.all(ids.map((id) => servers.stop(id)))
    for (const id of ids) servers.launch(id, code)
    const all = ids.map(servers.at)
    const hasEnded = () =>
      all.every((it) => it.wasReady || it.differs) || all.some((it) => it.error)
    await servers.time.until(hasEnded, 'the start of all')
    return all
  }

  /** Two empty replicas join a lone one at the same time. */
  async grow(code: Code): Promise<void> {
    const added = ['b', 'c']
    for (const id of added) this.servers.launch(id, code)
    await this.#change({ voters: added })
    await this.pause()
    for (const id of added) expectReady(await this.servers.started(id))
    this.ids = [...this.ids, ...added]
  }

  /** A follower loses its disk, and an empty replica takes its place. Returns its id. */
  async loseDisk(code: Code): Promise<string> {
    const lost = this.othersThan((await this.servers.leader()).id)[0]!
    const id = `after ${lost}`
    this.servers.crash(lost)
    this.ids = this.othersThan(lost)
    expectReady(await this.add(id, code))
    await this.#change({ voters: [id], remove: [lost] })
    this.ids = [...this.ids, id]
    return id
  }

  /** Starts a learner on an empty disk. */
  async add(id: string, code: Code): Promise<Incarnation> {
    this.servers.launch(id, code)
    await this.#change({ learners: [id] })
    return this.servers.started(id)
  }

  /** Removes a learner that has stopped. */
  async drop(id: string): Promise<void> {
    await this.#change({ remove: [id] })
  }

  /** Gives the vote of `old` to a learner, and stops `old` for good. */
  async replace(old: string, id: string): Promise<void> {
    await this.#change({ voters: [id] })
    await this.servers.stop(old)
    this.ids = [...this.othersThan(old), id]
    await this.callers.send(this.ids)
    await this.#change({ remove: [old] })
  }

  /** Sends commands between two replicas of a rollout. */
  pause = (): Promise<void> => this.#keepBusy(this.ids)

  async #keepBusy(ids: readonly string[]): Promise<void> {
    if (this.cell.rollout !== 'quiet' && ids.length > 0) await this.callers.send(ids)
  }

  async #change(change: Partial<Record<'voters' | 'learners' | 'remove', string[]>>) {
    const leader = await this.servers.leader()
    await this.servers.finish(leader.change(change), JSON.stringify(change))
  }

  async #bootstrap(ids = this.ids): Promise<void> {
    for (const id of ids) this.servers.launch(id, this.before)
    for (const id of ids) expectReady(await this.servers.started(id))
    await this.callers.send(ids)
  }

  async #restore(): Promise<void> {
    const { servers } = this
    await this.#bootstrap([ORIGIN])
    await this.passFingerprints(1, [ORIGIN])
    const backup = await servers.time.settle(buffer(servers.at(ORIGIN).node.backup()), 'a backup')
    await servers.stop(ORIGIN)
    await restoreCluster(servers.storageOf('a'), { id: 'a', backup })
    await this.#bootstrap(['a'])
    for (const id of this.othersThan('a')) {
      expectReady(await this.add(id, this.before))
      await this.#change({ voters: [id] })
    }
  }
}

export function expectReady({ node, error, wasReady }: Incarnation): void {
  if (error instanceof Error)
    throw new Error(`${node.id} stops: ${error.message}`, { cause: error })
  expect(wasReady, `${node.id} is ready`).toBe(true)
}
