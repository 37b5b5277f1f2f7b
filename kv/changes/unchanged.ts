import { Compacted, type Index } from 'rxraft'
import type { Command, StoreNode } from '../store/types.ts'

/**
 * No log holds so many entries. A gap of this size comes from a recovery, and the lost cluster may
 * have used its indexes.
 */
const SKIPPED_BY_RECOVERY = 2 ** 32

/**
 * Whether the log proves that no entry from `from` to `to` changed a key with the prefix. All of
 * them must be applied.
 */
export function isUnchanged(
  node: Pick<StoreNode, 'history'>,
  prefix: string,
  from: Index,
  to: Index,
): boolean {
  if (to - from >= SKIPPED_BY_RECOVERY) return false
  try {
    for (let next = from; next <= to;) {
      const commits = node.history(next)
      if (commits.length === 0) return true
      if (commits.some(({ index, command }) => index <= to && mayChange(command, prefix))) {
        return false
      }
      next = commits.at(-1)!.index + 1
    }
    return true
  } catch (error) {
    if (error instanceof Compacted) return false
    throw error
  }
}

function mayChange(command: Command, prefix: string): boolean {
  switch (command[0]) {
    case 'put':
    case 'delete':
      return command[1].startsWith(prefix)
    case 'once':
      return mayChange(command[3], prefix)
    case 'coordination':
      return false
    case 'time':
      // The log does not say which keys expired.
      return true
  }
}
