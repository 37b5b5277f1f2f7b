/** Marks an option `allow` whose checks write into no request. The log can then take the bytes of the client. */
export const ONLY_READS: unique symbol = Symbol.for('rxraft.onlyReads')
