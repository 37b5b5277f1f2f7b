/**
 * The key of a function on a machine, or on a value in a state, whose data is in private fields. It returns about the
 * bytes of a state, and runs in a nearly full heap, so it must only take samples.
 * A registered symbol, because the machine may come from another copy of this package.
 */
export const BYTES_OF: unique symbol = Symbol.for('rxraft.bytesOf')

/** What a machine or a value says that a state takes, if it describes itself. */
export const declaredBytes = (holder: object, state: unknown): number | undefined =>
  (holder as { readonly [BYTES_OF]?: (state: unknown) => number })[BYTES_OF]?.(state)
