import type { Batch } from '../../../../lib/protocol/batch.ts'
import { batchAt, type Log } from '../../../../lib/protocol/log.ts'
import type { State } from '../../../../lib/protocol/state.ts'
import type { Members } from '../../../../lib/protocol/types.ts'
import { batchesFrom, lastCommon } from './entries.ts'
import { PerIncarnation } from './perIncarnation.ts'

interface Memory {
  log: Log | undefined
  found: readonly Members[]
  first: Members | undefined
  all: readonly Members[]
}

/** Configurations in the logs of servers, decoded without code of the engine. */
export class LogConfigurations {
  readonly #memories = new PerIncarnation<Memory>(() => ({
    log: undefined,
    found: [],
    first: undefined,
    all: [],
  }))
  readonly #decoded = new WeakMap<Batch, Members>()

  /**
   * All configurations of a server's log and snapshot, in order. The last one is in use, committed or not
   * (§6). The first one sums up everything before it.
   */
  of(id: string, incarnation: number, state: State): readonly Members[] {
    const { log, snapshots, config, cluster, configurations } = state
    const snapshot = snapshots.latest
    const memory = this.#memories.of(id, incarnation)
    // A confirmed server without entries uses the members that its disk has, which only the server itself
    // knows.
    const option = cluster.identity.isConfirmed ? configurations[0]! : config.members
    const first = snapshot?.members ?? this.#initial(log) ?? option
    if (memory.log === log && memory.first === first) return memory.all
    if (memory.log !== log) this.#read(memory, log)
    memory.first = first
    memory.all = [first, ...memory.found.filter(({ index }) => index > first.index)]
    return memory.all
  }

  /** Initial members, from the entry that names the cluster. */
  #initial(log: Log): Members | undefined {
    const first = batchAt(log, 0)
    const isNaming = first?.index === 1 && first.kind === 'noop' && first.bytes.length > 4
    return isNaming ? this.#decode(first) : undefined
  }

  #read(memory: Memory, log: Log): void {
    const kept = memory.log === undefined ? log.base.index : lastCommon(memory.log, log)
    memory.log = log
    const old = memory.found.filter(({ index }) => index <= kept && index > log.base.index)
    const added = batchesFrom(log, kept + 1).filter(({ kind }) => kind === 'members')
    memory.found = [...old, ...added.map((batch) => this.#decode(batch))]
  }

  #decode(batch: Batch): Members {
    const known = this.#decoded.get(batch)
    if (known !== undefined) return known
    // Skip the four bytes with the length.
    const text = new TextDecoder().decode(batch.bytes.subarray(4))
    const decoded = JSON.parse(text) as Partial<Members> & { members?: Partial<Members> }
    const { witnesses = [], ...rest } = decoded.members ?? { ...decoded, index: batch.index }
    const members = { ...(rest as Members), witnesses }
    this.#decoded.set(batch, members)
    return members
  }
}

/** Formats the members, without the index of their entry. */
export const formatMembers = ({ voters, outgoing, learners, witnesses }: Members): string =>
  [voters, outgoing, learners, witnesses].map((ids) => ids.join(' ')).join(' | ')
