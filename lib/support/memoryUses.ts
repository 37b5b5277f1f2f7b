/** An estimate of what one collection takes. It reads as "`name`, with `count` `unit`". */
export interface MemoryUse {
  readonly name: string
  readonly count: number
  readonly unit: string
  readonly bytes: number
  /** Says what frees a collection that no call deletes. It follows the word "which". */
  readonly remedy?: string
}

/**
 * The key of a `DescribeMemory` on a machine, or on a value in a state, whose data is in private fields.
 * A registered symbol, because the machine may come from another copy of this package.
 */
export const MEMORY_USES: unique symbol = Symbol.for('rxraft.memoryUses')

/** Runs in a nearly full heap, so it must only take samples. */
type DescribeMemory<S> = (state: S) => readonly MemoryUse[]

/** What a machine or a value says about a state, if it describes itself. */
export const declaredUses = (holder: object, state: unknown): readonly MemoryUse[] | undefined =>
  (holder as { readonly [MEMORY_USES]?: DescribeMemory<unknown> })[MEMORY_USES]?.(state)

const MAX_NAME = 80

/** A name is a user's data, of any length. */
export const quoteName = (name: string): string =>
  JSON.stringify(name.length > MAX_NAME ? `${name.slice(0, MAX_NAME)}…` : name)
