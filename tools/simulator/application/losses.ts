import { noop } from 'rxjs'
import { canAnswer } from '../../../lib/protocol/additions/health/readiness.ts'
import { DiskLost } from '../../../lib/protocol/errors.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import type { AdminWorkload } from '../members/adminWorkload.ts'
import type { Running, Script, Stage } from './stage.ts'
import type { States } from './states.ts'

/** Empties a disk or deletes a database, and starts its server again. Each loss leaves all data on other servers. */
export class Losses {
  /** One in a run: two empty servers could begin a new cluster. */
  #emptied: NodeId | undefined
  #withoutDatabase: NodeId | undefined

  constructor(
    private readonly stage: Stage,
    private readonly states: States,
    private readonly admin: () => AdminWorkload | undefined,
  ) {
    stage.step$.subscribe(({ id, step }) => {
      if (id !== this.#withoutDatabase || !canAnswer(step.state)) return
      this.#withoutDatabase = undefined
      stage.cluster.wiped.delete(id)
    })
    stage.stopped$.subscribe(({ id, error }) => {
      if (!(error instanceof DiskLost)) return
      stage.count('diskLost')
      stage.demand(id === this.#emptied, 'no false alarm', () => `${id} says: ${error.message}`)
      stage.cluster.clock.after(stage.chance.between(0, 200), () => this.#replace(id))
    })
  }

  start(): void {
    this.stage.repeat(1_200, () => this.stage.atAny((at) => this.strike(at)))
  }

  /** Does nothing if the cluster cannot spare this server. */
  strike({ id, server }: Running): void {
    const { stage } = this
    const { cluster, chance, world } = stage
    if (this.#withoutDatabase !== undefined || id === this.#emptied || !this.#canSpare(id)) return
    const hasDatabase = world.rules.isDurable && !cluster.witnesses.has(id)
    const isDatabase = hasDatabase && chance.is(0.6)
    if (!isDatabase && (this.#emptied !== undefined || !this.#isCopiedEverywhere(id))) return
    stage.act(isDatabase ? 'loseDatabase' : 'emptyDisk', id)
    server.crash(0)
    cluster.wiped.add(id)
    stage.application.loseDatabase(id)
    this.states.outcomes.forget(id)
    if (isDatabase) this.#withoutDatabase = id
    else {
      this.#emptied = id
      server.disk.wipe()
    }
    server.start()
  }

  /** The manual asks for that, even if the server seems to work. */
  removeEmptied(): Script {
    const { stage } = this
    const { membership } = stage.cluster
    const id = this.#emptied
    return stage.until('servers catch up', () => {
      if (id === undefined || !membership.isMember(id)) return undefined
      // The witnesses could otherwise be a majority.
      const remove = [id, ...membership.members!.witnesses]
      stage.leader?.node.change({ remove }).subscribe({ error: noop })
      return `${id} cannot be removed`
    })
  }

  /** Gives its vote to a learner or a new server. The next start of the emptied one brings the next attempt. */
  #replace(id: NodeId): void {
    const { cluster } = this.stage
    const { voters = [] } = cluster.membership.members ?? {}
    const successor = cluster.servers.find(
      (it) => !voters.includes(it.id) && !it.disk.isCorrupt && !cluster.witnesses.has(it.id),
    )
    if (!voters.includes(id) || successor === undefined || this.#withoutDatabase !== undefined)
      return
    const change = { voters: [successor.id], remove: [id] }
    this.admin()?.change(change, (refused) => refused ?? this.stage.count('replaceEmptied'))
  }

  /** Witnesses are no majority, so a sound one has a server with a state. */
  #canSpare(lost: NodeId): boolean {
    const { cluster } = this.stage
    const isSound = (id: NodeId): boolean =>
      id !== lost && !cluster.wiped.has(id) && !cluster.server(id)!.disk.isCorrupt
    return cluster.membership.isMember(lost) && cluster.membership.survives(isSound, new Set())
  }

  /** Then no vote and no acknowledgement that the server forgets can matter. */
  #isCopiedEverywhere(lost: NodeId): boolean {
    const { cluster } = this.stage
    const { term, lastIndex } = cluster.server(lost)!.disk.image
    return cluster.started.every(({ id, disk: { image } }) =>
      cluster.membership.isMember(id)
        ? image.termAt(lastIndex) === term && image.identity?.isConfirmed === true
        : !cluster.options.initialMembers.includes(id) || image.identity?.isConfirmed === true,
    )
  }
}
