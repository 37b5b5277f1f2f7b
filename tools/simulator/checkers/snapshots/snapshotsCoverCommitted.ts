import type { Step } from '../../../../lib/protocol/turn.ts'
import type { Index, NodeId, Position, Term } from '../../../../lib/protocol/types.ts'
import { Disks } from '../support/disks.ts'
import { termIn, visitLog } from '../support/entries.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { DiskState, CheckerFactory, Observation } from '../observation.ts'

/**
 * A snapshot covers only committed entries, and never fewer than the previous one on the same disk. Logs and
 * disks drop only entries that a durable snapshot covers (§7).
 */
export const snapshotsCoverCommitted: CheckerFactory = (violate) => {
  const marks = new SnapshotCoverage(violate)
  return {
    name: 'snapshots cover committed entries',
    observe: (seen) => marks.observe(seen),
  }
}

class SnapshotCoverage {
  readonly #disks = new Disks()
  /** Terms of the committed entries. */
  readonly #terms: Term[] = [0]
  readonly #memories = new PerIncarnation<{ base: Index; mark: Index }>(() => ({
    base: 0,
    mark: 0,
  }))

  constructor(private readonly violate: (message: string) => void) {}

  observe(seen: Observation): void {
    if (seen.type === 'durable') this.#onDurable(seen)
    this.#disks.observe(seen)
    if (seen.type !== 'step') return
    const { id, life: incarnation, step } = seen
    const known = this.#memories.of(id, incarnation)
    const durable = this.#durableIndex(id)
    this.#addCommitted(step)
    this.#checkCompaction(id, step, known.base, durable)
    this.#checkSnapshot(id, step, known.mark, durable)
    known.base = step.state.log.base.index
    known.mark = step.state.snapshots.latest?.index ?? 0
  }

  #durableIndex(id: NodeId): Index {
    return this.#disks.of(id)?.snapshot?.mark.index ?? 0
  }

  #onDurable({ id, snapshot }: DiskState): void {
    const before = this.#durableIndex(id)
    if ((snapshot?.mark.index ?? 0) < before) {
      this.violate(`the disk of ${id} lost its snapshot ${before}`)
    }
    if (snapshot === undefined || snapshot.mark.index === before) return
    this.#checkCommitted(snapshot.mark, `the snapshot on the disk of ${id}`)
  }

  #addCommitted({ state }: Step): void {
    const { log, commitIndex } = state
    if (commitIndex < this.#terms.length) return
    visitLog(log, this.#terms.length, commitIndex, (index, term) => {
      if (index === this.#terms.length) this.#terms.push(term)
    })
  }

  #checkCompaction(id: NodeId, { state, disk }: Step, before: Index, durable: Index): void {
    const { base } = state.log
    for (const request of disk) {
      if (request.type !== 'forget' || request.before <= durable + 1) continue
      this.violate(
        `${id} compacts entry ${request.before - 1}, but its disk has snapshot ${durable}`,
      )
    }
    if (base.index === before) return
    this.#checkCommitted(base, `the beginning of the log of ${id}`)
    if (base.index <= durable) return
    this.violate(`${id} dropped entry ${base.index}, but its disk has snapshot ${durable}`)
  }

  #checkSnapshot(id: NodeId, { state }: Step, before: Index, durable: Index): void {
    const { snapshots, log } = state
    const snapshot = snapshots.latest
    const mark = snapshot?.index ?? 0
    if (mark < before) this.violate(`the snapshot of ${id} fell from ${before} to ${mark}`)
    if (snapshot === undefined) return
    if (mark > durable) this.violate(`${id} uses snapshot ${mark}, but its disk has ${durable}`)
    if (mark !== before) this.#checkCommitted(snapshot, `the snapshot of ${id}`)
    if (termIn(log, mark) === snapshot.term) return
    this.violate(`${id} has a snapshot through ${mark} that its log does not continue`)
  }

  #checkCommitted({ index, term }: Position, what: string): void {
    const known = this.#terms[index]
    if (known === term) return
    this.violate(
      `${what} covers ${index}@${term}, ` +
        (known === undefined ? 'which is not committed' : `where ${index}@${known} is committed`),
    )
  }
}
