import type { State } from '../../../../lib/protocol/state.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'
import type { Index, NodeId, Term } from '../../../../lib/protocol/types.ts'
import { isSameHash, visitBatch } from '../support/entries.ts'
import type { CheckerFactory, Observation } from '../observation.ts'

/** What a running server has applied: the last index and a hash of all entries, `NaN` on a witness. */
interface RunningServer {
  readonly id: NodeId
  state: State | undefined
  index: Index
  hash: number
}

/**
 * After all faults have ended, the cluster recovers.
 *
 * At the end one server leads, and all running members follow it and have applied the same entries. These
 * include all that were committed when the faults ended. At least one operation that began later has
 * succeeded.
 */
export const convergence: CheckerFactory = (violate) => {
  const cluster = new Convergence(violate)
  return { name: 'convergence', observe: (seen) => cluster.observe(seen) }
}

class Convergence {
  readonly #running = new Map<NodeId, RunningServer>()
  readonly #lateOperations = new Set<number>()
  /** Hash of all entries up to each index, from the first server that applied them. */
  readonly #hashes: number[] = []
  #succeeded = 0
  #committed: Index = 0
  #committedAtEndOfFaults: Index | undefined

  constructor(private readonly violate: (message: string) => void) {}

  observe(seen: Observation): void {
    switch (seen.type) {
      case 'started':
        this.#running.set(seen.id, { id: seen.id, state: undefined, index: 0, hash: 0 })
        break
      case 'stopped':
        this.#running.delete(seen.id)
        break
      case 'step':
        this.#onStep(seen.id, seen.step)
        break
      case 'invoked':
        if (this.#committedAtEndOfFaults !== undefined) this.#lateOperations.add(seen.operation)
        break
      case 'returned':
        if (seen.response.type === 'ok' && this.#lateOperations.has(seen.operation))
          this.#succeeded++
        break
      case 'healed':
        this.#committedAtEndOfFaults = this.#committed
        break
      case 'ended':
        // A run that ends before its faults gives the cluster no chance to recover.
        if (this.#committedAtEndOfFaults !== undefined) this.#check(this.#committedAtEndOfFaults)
        break
      case 'durable':
      case 'state':
      case 'wiped':
        break
    }
  }

  #onStep(id: NodeId, { state, applied, restore }: Step): void {
    this.#committed = Math.max(this.#committed, state.commitIndex)
    const server = this.#running.get(id)
    if (server === undefined) return
    server.state = state
    for (const { batch } of applied) {
      visitBatch(batch, server.index + 1, Infinity, (index, term, print) => {
        server.index = index
        server.hash = combineHashes(server.hash, term, print)
        if (!Number.isNaN(server.hash)) this.#hashes[index] ??= server.hash
      })
    }
    if (restore?.isLast !== true) return
    // Another checker verifies the content of snapshots.
    server.index = restore.mark.index
    server.hash = this.#hashes[server.index] ?? 0
  }

  #check(atHealing: Index): void {
    const leader = this.#newestLeader()
    if (this.#lateOperations.size > 0 && this.#succeeded === 0) {
      this.violate('no operation succeeded after the faults')
    }
    if (leader?.state === undefined) return this.violate('0 servers lead at the end')
    const { voters, outgoing, learners } = leader.state.members
    const isMember = (id: NodeId): boolean => [...voters, ...outgoing, ...learners].includes(id)
    const leads = [...this.#running.values()].filter(
      ({ id, state }) => state?.role.type === 'leader' && isMember(id),
    )
    if (leads.length > 1) this.violate(`${leads.length} servers lead at the end`)
    if (outgoing.length > 0) this.violate('a membership change is not complete at the end')
    if (leader.index < atHealing) {
      this.violate(`only ${leader.index} of ${atHealing} committed entries are applied`)
    }
    for (const server of this.#running.values()) {
      if (server !== leader && isMember(server.id)) this.#compare(server, leader)
    }
  }

  #newestLeader(): RunningServer | undefined {
    const leaders = [...this.#running.values()].filter(({ state }) => state?.role.type === 'leader')
    return leaders.sort((one, other) => other.state!.term - one.state!.term)[0]
  }

  #compare({ id, state, index, hash }: RunningServer, leader: RunningServer): void {
    const followed = state?.role.type === 'follower' ? state.role.leader : undefined
    if (followed !== leader.id) {
      this.violate(`${id} follows ${followed ?? 'nobody'} instead of ${leader.id}`)
    }
    if (index !== leader.index) {
      this.violate(`${id} has applied ${index} entries, but its leader ${leader.index}`)
    } else if (!isSameHash(hash, leader.hash)) {
      this.violate(`${id} and its leader ${leader.id} have applied different entries`)
    }
  }
}

const combineHashes = (hash: number, term: Term, print: number): number =>
  Number.isNaN(hash) || Number.isNaN(print) ? NaN : Math.imul(hash ^ term ^ print, 0x01000193)
