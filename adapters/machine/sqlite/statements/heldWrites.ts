// Servers end their batches at different entries, so no statement and no hash may show that a write was held back.
import type { BufferedTable, WriteBuffer } from '../../../../lib/types/writeBuffer.ts'
import type { SchemaObject } from '../libsql/reach.ts'
import type { Database } from '../types.ts'
import type { Parsed } from './parse.ts'

interface Held {
  readonly table: BufferedTable<Database, WriteBuffer>
  readonly buffer: WriteBuffer | undefined
}

/**
 * A view or a foreign key could reach the table under another name. And beside any trigger, the hash of changes misses
 * the rows that `replace` deletes, so it counts each write.
 */
const isPrivate = (name: RegExp, schema: readonly SchemaObject[]): boolean =>
  schema.every(({ type }) => type !== 'trigger') &&
  schema.filter(({ sql }) => name.test(sql)).length === 1

/** The write buffer of the running batch. */
export class HeldWrites {
  #held: Held | undefined

  constructor(
    private readonly db: Database,
    private readonly guard: {
      readonly schema: readonly SchemaObject[]
      writes: number
      failure: Error | undefined
    },
  ) {}

  use<B extends WriteBuffer, T>(table: BufferedTable<Database, B>, work: (buffer?: B) => T): T {
    if (this.#held?.table !== table) this.flush()
    const held = this.#held ?? {
      table,
      buffer: isPrivate(table.name, this.guard.schema) ? table.createBuffer(this.db) : undefined,
    }
    // A command that fails from here on needs a rollback.
    if (held.buffer !== undefined) this.guard.writes++
    // The buffer's own statements must not flush it.
    this.drop()
    try {
      return work(held.buffer as B | undefined)
    } finally {
      this.#held = held
    }
  }

  /** Call it before each statement. */
  before({ sql, changes }: Parsed): void {
    if (this.#held === undefined) return
    if (changes === 'schema' || this.#held.table.name.test(sql)) this.flush()
  }

  flush(): void {
    const buffer = this.#held?.buffer
    this.drop()
    try {
      buffer?.flush()
    } catch (error) {
      // The writes belong to earlier commands, so this cannot be the result of the running one.
      throw (this.guard.failure ??= error as Error)
    }
  }

  drop(): void {
    this.#held = undefined
  }
}
