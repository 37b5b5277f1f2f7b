import { isTable } from '../../../lib/protocol/support/tableMark.ts'
import { isOfClass } from '../../../lib/support/copyState.ts'
import { findObject } from '../../machines/reducer/findObject.ts'
import { isSmall } from '../../machines/reducer/isSmall.ts'

/** These hide their size. An iterator is of a class. */
const isOpaque = (value: object): boolean => isTable(value) || isOfClass(value)

/** Whether a reader may keep this value for a comparison, though it comes from a state that a restore has dropped. */
export function isCheapToKeep(value: unknown): boolean {
  if (typeof value !== 'object') return typeof value !== 'function'
  try {
    return isSmall(value) && findObject(value, isOpaque) === undefined
  } catch {
    // A getter has thrown.
    return false
  }
}
