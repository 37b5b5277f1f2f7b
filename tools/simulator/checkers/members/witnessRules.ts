import type { State } from '../../../../lib/protocol/state.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'
import type { Index, Members, NodeId, Term } from '../../../../lib/protocol/types.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { DiskState, CheckerFactory, Observation } from '../observation.ts'
import { formatMembers, LogConfigurations } from '../support/logConfigurations.ts'

/**
 * Rules for witnesses (thesis §11.7.2):
 *
 * - A witness never campaigns or leads, and no leader transfers the leadership to it.
 * - Witnesses save no commands. All other servers save entries with their commands.
 * - Each majority includes a server that is no witness. A member never turns into a witness, or back.
 * - A witness is sent only entries that a full voter has on disk. Otherwise it could end up with the longest
 *   log after a crash, and refuse its vote to all servers that can lead.
 */
export const witnessRules: CheckerFactory = (violate) => {
  const all = new WitnessRules(violate)
  return { name: 'witness rules', observe: (seen) => all.observe(seen) }
}

class WitnessRules {
  readonly #logs = new LogConfigurations()
  readonly #memories = new PerIncarnation<{ last: Index }>(() => ({ last: -1 }))
  readonly #disks = new Map<NodeId, DiskHistory>()
  /** Disks matter only once the cluster has a witness. */
  #hasWitnesses = false

  constructor(private readonly violate: (message: string) => void) {}

  observe(seen: Observation): void {
    if (seen.type === 'durable') this.#onDurable(seen)
    if (seen.type !== 'step' || !seen.step.state.disk.isLoaded) return
    const { id, life: incarnation, step } = seen
    const { members } = step.state
    this.#checkConfigurations(id, incarnation, step.state)
    this.#hasWitnesses ||= members.witnesses.length > 0
    if (!this.#hasWitnesses) return
    this.#checkSaved(id, step)
    if (members.witnesses.includes(id) && step.state.role.type !== 'follower') {
      this.violate(`${id} is a ${step.state.role.type} in term ${step.state.term}, but a witness`)
    }
    for (const { to, message } of step.send) {
      if (!members.witnesses.includes(to)) continue
      if (message.type === 'timeoutNow')
        this.violate(`${id} transfers the leadership to ${to}, a witness`)
      const last = message.type === 'append' ? message.batches.at(-1) : undefined
      if (last !== undefined)
        this.#checkSent(id, to, members, last.index + last.count - 1, last.term)
    }
  }

  #onDurable(seen: DiskState): void {
    const { id, lastIndex, snapshot } = seen
    const held = this.#disks.get(id) ?? { entries: new Set(), snapshot: 0, disk: seen }
    this.#disks.set(id, held)
    held.disk = seen
    held.snapshot = Math.max(held.snapshot, snapshot?.mark.index ?? 0)
    if (this.#hasWitnesses) addEntries(held, lastIndex)
  }

  /** Checks each new configuration against the previous one. */
  #checkConfigurations(id: NodeId, incarnation: number, state: State): void {
    const memory = this.#memories.of(id, incarnation)
    const all = this.#logs.of(id, incarnation, state)
    const last = all.at(-1)!.index
    if (last === memory.last) return
    all.forEach((now, i) => {
      if (now.index <= memory.last) return
      this.#checkMembers(id, now)
      const before = all[i - 1]
      const turned = before === undefined ? [] : changedRoles(before, now)
      for (const server of turned) {
        this.violate(`${id} changed whether ${server} is a witness in configuration ${now.index}`)
      }
    })
    memory.last = last
  }

  #checkMembers(id: NodeId, members: Members): void {
    const { voters, outgoing } = members
    for (const group of [voters, outgoing]) {
      const few = group.filter((server) => members.witnesses.includes(server))
      if (few.length < Math.floor(group.length / 2) + 1) continue
      this.violate(`a majority of ${formatMembers(members)} in the log of ${id} are witnesses`)
    }
  }

  #checkSaved(id: NodeId, { save, state: { members } }: Step): void {
    const { voters, outgoing, learners } = members
    const isWitness = members.witnesses.includes(id)
    const isFull = !isWitness && [...voters, ...outgoing, ...learners].includes(id)
    for (const { kind, index } of save?.batches ?? []) {
      if (isWitness && (kind === 'command' || kind === 'request')) {
        this.violate(`${id}, a witness, saved the commands from ${index} on`)
      }
      if (isFull && kind === 'withheld')
        this.violate(`${id} saved entries from ${index} on without their commands`)
    }
  }

  #checkSent(id: NodeId, to: NodeId, members: Members, index: Index, term: Term): void {
    const full = [...members.voters, ...members.outgoing].filter(
      (server) => !members.witnesses.includes(server),
    )
    if (full.some((voter) => this.#hadEntry(voter, index, term))) return
    this.violate(
      `${id} sent ${index}@${term} to ${to}, a witness, before a full voter had it on disk`,
    )
  }

  #hadEntry(id: NodeId, index: Index, term: Term): boolean {
    const held = this.#disks.get(id)
    if (held === undefined) return false
    addEntries(held, held.disk.lastIndex)
    return index <= held.snapshot || held.entries.has(keyOf(index, term))
  }
}

/** All entries that a disk has ever had. */
interface DiskHistory {
  readonly entries: Set<string>
  snapshot: Index
  disk: DiskState
}

const keyOf = (index: Index, term: Term): string => `${index}@${term}`

/** If an entry is known, all entries before it are, too. */
function addEntries({ entries, disk }: DiskHistory, last: Index): void {
  for (let index = last; index > 0; index--) {
    const term = disk.termAt(index)
    if (term === undefined || entries.has(keyOf(index, term))) return
    entries.add(keyOf(index, term))
  }
}

/** Members of both configurations that are a witness in only one of them. */
function changedRoles(before: Members, now: Members): readonly NodeId[] {
  const { voters, outgoing, learners } = now
  const stayed = [...new Set([...voters, ...outgoing, ...learners])].filter((id) =>
    [before.voters, before.outgoing, before.learners].some((ids) => ids.includes(id)),
  )
  return stayed.filter((id) => before.witnesses.includes(id) !== now.witnesses.includes(id))
}
