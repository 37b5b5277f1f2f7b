import type { MarkedTable } from '../protocol/support/tableMark.ts'
import { tableOfParts, type TableLoader } from '../table/table.ts'
import { ContainerBuilder } from './builders.ts'

/** The byte of the extension `table`. */
export const TABLE_FORM = {
  /** An array follows: the indexes, then keys and rows in turns. */
  whole: 0,
  /** An array follows with the number of a table whose rows came in earlier pieces. */
  detached: 1,
  /** Begins a piece of a snapshot that has rows: see `statePieces.ts`. */
  rows: 2,
} as const

/** Returns the number that a state has in place of a table. */
export type Detach = (table: MarkedTable) => number

/** The tables of earlier pieces, by their numbers. */
export type Detached = ReadonlyMap<unknown, Pick<TableLoader, 'finish'>>

export function partsOfTable(table: MarkedTable): readonly unknown[] {
  const parts: unknown[] = [table.indexes]
  for (const [key, row] of table) parts.push(key, row)
  return parts
}

/** A table is immutable, so it exists only after its last part. No pointer refers to one. */
export class TableBuilder extends ContainerBuilder {
  value: object = {}
  readonly #parts: unknown[] = []

  constructor(
    parent: ContainerBuilder | undefined,
    depth: number,
    size: number,
    private readonly form: number,
    private readonly detached: Detached | undefined,
  ) {
    super(parent, depth, size)
    const isRight = form === TABLE_FORM.whole ? size % 2 === 1 : form === TABLE_FORM.detached
    if (!isRight || size === 0) throw new TypeError(`no table has form ${form} and ${size} parts`)
  }

  add(part: unknown): void {
    this.#parts.push(part)
    if (this.left > 1) return
    const table =
      this.form === TABLE_FORM.whole
        ? tableOfParts(this.#parts)
        : this.detached?.get(part)?.finish()
    if (table === undefined) throw new TypeError('the rows of a table are missing')
    this.value = table
  }
}
