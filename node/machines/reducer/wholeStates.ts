import { isInstance } from '../../../lib/protocol/support/values.ts'
import { isTable } from '../../../lib/protocol/support/tableMark.ts'
import { copyState, isOfClass } from '../../../lib/support/copyState.ts'
import { hasSameData } from '../manifests/hashData.ts'
import { fieldsOf, isRecord, type Composed } from '../manifests/leaves.ts'
import { findObject } from './findObject.ts'

// Code without `snapshot` writes its whole state as one piece. A later `restore` may know that, or take it for one of its own.

/**
 * Returns the pieces that `restore` needs in place of a whole state, and `undefined` if no pieces give that state. Without
 * `isKnown`, the piece may as well be one of `snapshot`.
 */
export function piecesOfWhole(
  machine: Composed,
  piece: unknown,
  isKnown: boolean,
): readonly unknown[] | undefined {
  // A trial must not change an object that all states share.
  const canTry = tagOf(piece) === tagOf(machine.initial) && !findObject(machine.initial, isOfClass)
  if (!canTry) return [piece]
  const pieces = attempt(() => takePieces(machine, piece))
  if (pieces?.length === 1 && hasSameData(pieces[0], piece)) return [piece]
  const read = attempt(() => ({ state: restoreAll(machine, [piece]) }))
  if (read !== undefined && !isMisread(piece, read.state, machine.initial)) return [piece]
  const again = read && attempt(() => takePieces(machine, read.state))
  if (!isKnown && again?.length === 1 && hasSameData(again[0], piece)) return [piece]
  const isSame = pieces && attempt(() => hasSameData(restoreAll(machine, pieces), piece))
  return isSame ? pieces : isKnown ? undefined : [piece]
}

function takePieces(machine: Composed, state: unknown): readonly unknown[] | undefined {
  const pieces = machine.snapshot!(state)
  return Symbol.iterator in pieces ? [...pieces] : undefined
}

const restoreAll = (machine: Composed, pieces: readonly unknown[]): unknown =>
  pieces.reduce(
    (state, piece) => machine.restore!(state, copyState(piece)),
    copyState(machine.initial),
  )

function attempt<T>(run: () => T): T | undefined {
  try {
    return run()
  } catch {
    return undefined
  }
}

const tagOf = (value: unknown): string => Object.prototype.toString.call(value)

/** A `restore` that converts old data keeps the items, or builds another shape. */
function isMisread(whole: unknown, read: unknown, initial: unknown): boolean {
  if (tagOf(whole) !== tagOf(read) || hasSameData(whole, read)) return false
  if (hasSameData(read, initial)) return true
  if (Array.isArray(whole)) return whole.length > 0 && hasSameData((read as unknown[])[0], whole)
  if (isTable(whole) || isInstance(whole, Map) || isInstance(whole, Set)) {
    const keys = new Set<unknown>([...(read as Set<unknown>).keys()].map(textOf))
    return whole.size > 0 && ![...whole.keys()].some((key) => keys.has(textOf(key)))
  }
  if (!isRecord(whole) || !isRecord(read) || !isRecord(initial)) return false
  if (fieldsOf(initial).length === 0) return !Object.keys(whole).some((key) => key in read)
  return Object.keys(initial).some((key) => isMisread(whole[key], read[key], initial[key]))
}

/** Keys may be lists. */
const textOf = (key: unknown): unknown => (typeof key === 'object' ? JSON.stringify(key) : key)
