import type { Index, SnapshotMeta, Members } from '../../../../lib/protocol/types.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory, Observation } from '../observation.ts'
import { formatMembers, LogConfigurations } from '../support/logConfigurations.ts'

/**
 * A server uses the last configuration in its log, committed or not, as soon as it is written. If it is
 * truncated, the previous one applies again (§6). A snapshot has the last configuration that was committed
 * before its end.
 */
export const latestConfigurationUsed: CheckerFactory = (violate) => {
  const configurations = new Configurations(violate)
  return { name: 'latest configuration used', observe: (seen) => configurations.observe(seen) }
}

class Configurations {
  readonly #logs = new LogConfigurations()
  readonly #committed: Members[] = []
  readonly #memories = new PerIncarnation<{ mark: SnapshotMeta | undefined; commit: Index }>(
    () => ({
      mark: undefined,
      commit: -1,
    }),
  )

  constructor(private readonly violate: (message: string) => void) {}

  observe(seen: Observation): void {
    if (seen.type !== 'step' || !seen.step.state.disk.isLoaded) return
    const { id, life: incarnation, step } = seen
    const { members, commitIndex, snapshots } = step.state
    const snapshot = snapshots.latest
    const all = this.#logs.of(id, incarnation, step.state)
    const last = all.at(-1)!
    if (last.index !== members.index || formatMembers(last) !== formatMembers(members)) {
      this.violate(
        `${id} uses the members ${formatMembers(members)} of ${members.index}, ` +
          `but its log has ${formatMembers(last)} at ${last.index}`,
      )
    }
    const memory = this.#memories.of(id, incarnation)
    if (memory.commit !== commitIndex) this.#addCommitted(all, commitIndex)
    memory.commit = commitIndex
    if (snapshot === memory.mark) return
    memory.mark = snapshot
    if (snapshot !== undefined) this.#checkSnapshot(id, snapshot)
  }

  #addCommitted(all: readonly Members[], commitIndex: Index): void {
    // Before its first commit, a server only assumes the initial members.
    if (commitIndex === 0) return
    const known = this.#committed
    for (const members of all) {
      const isNew = members.index > (known.at(-1)?.index ?? -1) && members.voters.length > 0
      if (isNew && members.index <= commitIndex) known.push(members)
    }
  }

  #checkSnapshot(id: string, { index, members }: SnapshotMeta): void {
    const last = this.#committed.findLast((members) => members.index <= index)
    if (last?.index === members.index && formatMembers(last) === formatMembers(members)) return
    this.violate(
      `the snapshot of ${id} through ${index} has the members ${formatMembers(members)} of ` +
        `${members.index}, and not ${last && formatMembers(last)} of ${last?.index ?? 'nowhere'}`,
    )
  }
}
