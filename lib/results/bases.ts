import { encodeState } from '../codec/encodeState.ts'
import { TABLE, type MarkedTable } from '../protocol/support/tableMark.ts'
import { compareKeys } from '../table/keys.ts'
import { isSameRow, keysSinceFork } from '../table/sameRow.ts'
import { sideBySide } from '../table/sideBySide.ts'
import type { TableInternals } from '../table/table.ts'
import type { Trail } from '../table/trail.ts'
import type { Key } from '../table/types.ts'

/** A table equals `base`, except at these keys. */
export interface Difference {
  readonly base: MarkedTable
  readonly keys: readonly Key[]
}

/** A table without a common trail is compared with only so many others, because each comparison reads rows. */
const MAX_RECENT = 8

/** Smaller tables save few bytes, and would push the large ones out of that list. */
const MIN_RECENT_ROWS = 64

/** The tables that are stored so far. Finds one from which a further table differs little. */
export class Bases {
  /** For each step of a trail, a table that has taken it. */
  readonly #byStep = new Map<Trail, MarkedTable>()
  /** The latest is first. */
  #recent: readonly MarkedTable[] = []

  /** Returns `undefined` if it finds none that differs in at most half as many rows as the table has. */
  find(table: MarkedTable): Difference | undefined {
    return this.#byTrail(table, table.size / 2) ?? this.#byRows(table, table.size / 2)
  }

  add(table: MarkedTable, base: MarkedTable | undefined): void {
    let step: Trail | undefined = trailOf(table)
    do this.#byStep.set(step, table)
    while ((step = step.before) !== undefined && !this.#byStep.has(step))
    if (table.size < MIN_RECENT_ROWS) return
    this.#recent = [table, ...this.#recent.filter((other) => other !== base)].slice(0, MAX_RECENT)
  }

  #byTrail(table: MarkedTable, limit: number): Difference | undefined {
    let step: Trail | undefined = trailOf(table)
    while (step !== undefined && !this.#byStep.has(step)) step = step.before
    if (step === undefined) return undefined
    let best: Difference | undefined
    // Sessions are not in the order of their results, so a recent table can be nearer.
    for (const base of [this.#byStep.get(step)!, ...this.#recent]) {
      const keys = keysSinceFork(trailOf(base), trailOf(table), best?.keys.length ?? limit)
      if (keys !== undefined) best = { base, keys }
    }
    return best && { base: best.base, keys: distinct(best.keys) }
  }

  /** A trail ends at a restart, and after some thousand changes. */
  #byRows(table: MarkedTable, limit: number): Difference | undefined {
    for (const base of this.#recent) {
      if (Math.abs(base.size - table.size) > limit || !haveSameIndexes(base, table)) continue
      const keys = differingKeys(base, table, limit)
      if (keys !== undefined) return { base, keys }
    }
    return undefined
  }
}

const trailOf = (table: MarkedTable): Trail => (table[TABLE] as TableInternals).trail

const distinct = (keys: readonly Key[]): readonly Key[] =>
  [...keys]
    .sort(compareKeys)
    .filter((key, i, all) => i === 0 || compareKeys(all[i - 1]!, key) !== 0)

const haveSameItems = (a: ArrayLike<unknown>, b: ArrayLike<unknown>): boolean =>
  a.length === b.length && Array.prototype.every.call(a, (item, i) => item === b[i])

const haveSameIndexes = (a: MarkedTable, b: MarkedTable): boolean =>
  haveSameItems(a.indexes, b.indexes)

function differingKeys(a: MarkedTable, b: MarkedTable, limit: number): Key[] | undefined {
  const keys: Key[] = []
  for (const { key, before, after } of sideBySide(a, b))
    if (!isExactCopy(before, after) && keys.push(key as Key) > limit) return undefined
  return keys
}

/** `isSameRow` ignores the order of fields and those that are `undefined`, but a caller can see both. */
function isExactCopy(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true
  if (!isSameRow(a, b)) return false
  const tables: MarkedTable[] = []
  const numberOf = (table: MarkedTable): number =>
    tables.includes(table) ? tables.indexOf(table) : tables.push(table) - 1
  const bytes = new Uint8Array(encodeState(a, numberOf))
  return haveSameItems(bytes, encodeState(b, numberOf))
}
