import * as comparison from '../comparison/hooks.ts'
import type { ChunkRead, Notice } from '../storage.ts'
import { update, type Turn } from '../turn.ts'
import { isDiskBusy } from './take.ts'

/**
 * The stored snapshot is damaged or gone, but the state machine has the state. So the server reads no more of it, and takes a
 * new one, which may end with the same entry.
 */

export function noteLostSnapshot(turn: Turn, { source, code }: Notice): Turn {
  if (source !== 'storage' || code !== 'snapshot-lost') return turn
  if (turn.state.snapshots.latest === undefined) return turn
  return comparison.afterLostSnapshot(update(turn, { snapshots: { isLost: true } }))
}

/**
 * A peer may have more bytes of the lost snapshot than its replacement has. It gets an end with a wrong checksum, so it drops
 * them and asks for the first chunk.
 */
export function endIfBeyond({ state }: Turn, chunk: ChunkRead): ChunkRead {
  const { latest, isLost } = state.snapshots
  if (chunk.bytes !== undefined || chunk.offset === 0) return chunk
  if (chunk.index !== latest?.index || isLost || isDiskBusy(state)) return chunk
  return { ...chunk, bytes: new Uint8Array(), isLast: true, checksum: 0 }
}
