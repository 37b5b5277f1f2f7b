// Each result can have its own version of a table, so stored results share their tables: see docs/internals/file-format.md.
import { decode } from '../codec/decode.ts'
import { encodeState } from '../codec/encodeState.ts'
import { partsOfTable } from '../codec/tables.ts'
import { allows } from '../protocol/additions/levels/levels.ts'
import type { MarkedTable } from '../protocol/support/tableMark.ts'
import { tableOfParts } from '../table/table.ts'
import { Bases } from './bases.ts'

/** Snapshots contain these fields: do not rename them. */
export interface StoredValue {
  readonly value: Uint8Array
  /** An encoded `TableRecord` for each table that no earlier value has brought. */
  readonly tables?: readonly Uint8Array[]
}

/** A whole table has its indexes in place of a base. An `undefined` row removes that of the base. */
type TableRecord = [table: number, base: number | readonly string[], ...keysAndRows: unknown[]]

/** Encodes values that one `ResultReader` will decode in the same order. */
export class ResultWriter {
  readonly #numbers = new Map<MarkedTable, number>()
  readonly #written = new Set<MarkedTable>()
  readonly #bases = new Bases()
  /** The records of a value that has failed go with the next one, which may refer to them. */
  readonly #records: Uint8Array[] = []

  constructor(private readonly level: number) {}

  encode(result: unknown): StoredValue {
    if (!allows(this.level, 'tableChangesInResults'))
      return { value: new Uint8Array(encodeState(result)) }
    const value = this.#withNumbers(result)
    return this.#records.length === 0 ? { value } : { value, tables: this.#records.splice(0) }
  }

  /** Encodes a value with numbers in place of its tables, and writes their records. */
  #withNumbers(value: unknown): Uint8Array {
    const tables: MarkedTable[] = []
    const detach = (table: MarkedTable): number => {
      tables.push(table)
      return this.#numberOf(table)
    }
    const bytes = new Uint8Array(encodeState(value, detach))
    for (const table of tables) if (!this.#written.has(table)) this.#write(table)
    return bytes
  }

  #write(table: MarkedTable): void {
    const found = this.#bases.find(table)
    const parts = found
      ? [this.#numberOf(found.base), ...found.keys.flatMap((key) => [key, table.get(key)])]
      : partsOfTable(table)
    // The records of the tables in its rows come first.
    const record = this.#withNumbers([this.#numberOf(table), ...parts])
    this.#records.push(record)
    this.#written.add(table)
    this.#bases.add(table, found?.base)
  }

  #numberOf(table: MarkedTable): number {
    if (!this.#numbers.has(table)) this.#numbers.set(table, this.#numbers.size)
    return this.#numbers.get(table)!
  }
}

type Table = ReturnType<typeof tableOfParts>

/** Decodes stored values of any level. The versions of a table share their memory again. */
export class ResultReader {
  readonly #tables = new Map<unknown, { finish(): Table }>()

  decode({ value, tables = [] }: StoredValue): unknown {
    for (const bytes of tables) {
      const record = this.#decode(bytes) as TableRecord
      const table =
        typeof record[1] === 'number' ? this.#changed(record) : tableOfParts(record.slice(1))
      this.#tables.set(record[0], { finish: () => table })
    }
    return this.#decode(value)
  }

  #decode(bytes: Uint8Array): unknown {
    return decode(bytes, 0, bytes.length, 'state', this.#tables)
  }

  #changed([, base, ...parts]: TableRecord): Table {
    let table = this.#tables.get(base)?.finish()
    if (table === undefined) throw new TypeError('the earlier version of a table is missing')
    for (let i = 0; i < parts.length; i += 2) {
      const [key, row] = [parts[i], parts[i + 1]]
      table = row === undefined ? table.without(key) : table.with(key, row)
    }
    return table
  }
}
