import { isTable } from '../../../lib/protocol/support/tableMark.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'

/** Encoding a value of about this many bytes takes no noticeable time. */
const LARGEST = 64 * 1024

/** Stops looking as soon as the value proves to be large. A value that contains itself is large. */
export function isSmall(value: unknown): boolean {
  const parts: unknown[] = [value]
  let size = 0
  for (const part of parts) {
    size += sizeOf(part)
    if (size > LARGEST) return false
    if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part)) continue
    // A comparison needs only the hash of a table.
    if (isTable(part)) continue
    const isCollection = isInstance(part, Map) || isInstance(part, Set)
    for (const inner of isCollection ? part.values() : Object.values(part)) {
      if (parts.push(inner) * 8 > LARGEST) return false
    }
  }
  return true
}

function sizeOf(value: unknown): number {
  if (typeof value === 'string') return value.length
  return ArrayBuffer.isView(value) ? value.byteLength : 8
}
