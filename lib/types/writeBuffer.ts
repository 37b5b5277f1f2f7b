/** Holds back the writes to one table, so that the commands of a batch share statements. */
export interface WriteBuffer {
  flush(): void
}

export interface BufferedTable<D, B extends WriteBuffer> {
  /** Matches all SQL that names the table. */
  readonly name: RegExp
  /** Returns `undefined` while the table does not exist. */
  createBuffer(db: D): B | undefined
}

/** A database that flushes a buffer before other SQL could miss its writes, and drops it at a rollback. */
export interface Buffering<D> {
  /** `work` gets no buffer if each write must run at once. */
  withBuffer<B extends WriteBuffer, T>(table: BufferedTable<D, B>, work: (buffer?: B) => T): T
}
