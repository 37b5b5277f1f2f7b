/** A block of `BLOCK_MS` is below this, and one of `HANG_MS` above it by more than an election. */
export const HANG_TIMEOUT_MS = 6_000
export const BLOCK_MS = 5_000
export const HANG_MS = 14_000

/** The file in which the consumer notes the name of each command. */
export const HANDLED = 'handled'
