import type { Index, NodeId, Term } from '../../../../lib/protocol/types.ts'
import type { DiskState, Observation } from '../observation.ts'

/** Contents of all disks, as the checkers observed them. */
export class Disks {
  readonly #states = new Map<NodeId, DiskState>()
  readonly #highest = new Map<NodeId, Index>()
  readonly #wipedThrough = new Map<NodeId, Index>()

  observe(seen: Observation): void {
    if (seen.type === 'durable') {
      const { id, lastIndex } = seen
      this.#states.set(id, seen)
      this.#highest.set(id, Math.max(lastIndex, this.#highest.get(id) ?? 0))
    }
    if (seen.type === 'wiped') {
      this.#states.delete(seen.id)
      this.#wipedThrough.set(seen.id, this.#highest.get(seen.id) ?? 0)
    }
  }

  of(id: NodeId): DiskState | undefined {
    return this.#states.get(id)
  }

  /**
   * Whether the disk has the entry, or a snapshot that covers it. Also true if a fault wiped the entry, until
   * the server has a log of that length again: the server did acknowledge it.
   */
  hasEntry(id: NodeId, index: Index, term: Term): boolean {
    const disk = this.of(id)
    if (disk?.termAt(index) === term || index < (disk?.snapshot?.mark.index ?? 0)) return true
    return index <= (this.#wipedThrough.get(id) ?? 0)
  }
}
