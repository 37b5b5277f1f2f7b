import type { NodeId } from '../../../../lib/protocol/types.ts'

/** What a checker remembers of each server. A new incarnation starts without it. */
export class PerIncarnation<T> {
  readonly #entries = new Map<NodeId, { readonly incarnation: number; readonly memory: T }>()

  constructor(private readonly create: () => T) {}

  of(id: NodeId, incarnation: number): T {
    const known = this.#entries.get(id)
    if (known?.incarnation === incarnation) return known.memory
    const memory = this.create()
    this.#entries.set(id, { incarnation, memory })
    return memory
  }
}
