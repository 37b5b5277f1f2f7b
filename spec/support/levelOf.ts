import type { RaftNode } from 'rxraft'
import { LATEST_LEVEL } from '../../lib/protocol/additions/levels/levels.ts'

/** The level that a server has applied. `seal` emits at once for each level up to it, and then asks for nothing. */
export function levelOf(node: Pick<RaftNode<never, unknown>, 'seal'>): number {
  let level = 0
  for (let next = 1; next <= LATEST_LEVEL && level === next - 1; next++) {
    node
      .seal(next)
      .subscribe(() => (level = next))
      .unsubscribe()
  }
  return level
}
