// V8 counts the gaps in its pages against the heap's limit, and closes few of them before seven eighths are taken. The
// rest of a small heap is less than one collection can promote.
import type { Collector } from './collect.ts'

/** Long strings leave gaps that no collection closes, so only this share of the heap in new ones is worth a pause. */
const WORTH_CLOSING = 1 / 32
/** From this share of the heap on, V8 ends a process for collections that follow each other closely. */
const CROWDED = 0.8

/** Returns a function that looks at the heap, and compacts it if new gaps take the room of the young generation. */
export function gapCloser(
  limit: number,
  collector: Pick<Collector, 'read' | 'finish'>,
): () => void {
  let least = Infinity
  return () => {
    const { isTight, room, gaps } = collector.read()
    least = Math.min(least, gaps)
    const isCrowded = limit - room - gaps >= CROWDED * limit
    if (!isTight || isCrowded || gaps - least < WORTH_CLOSING * limit) return
    least = gaps
    collector.finish()
  }
}
