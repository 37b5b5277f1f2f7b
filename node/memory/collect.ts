// Asks V8 for collections of garbage, but for none that could end the process.
import type { Millis } from '../../lib/protocol/types.ts'

/** What a collection needs of V8. */
export interface Collector {
  /** Resolves after the next full collection. `eager` begins one, in small steps. `lazy` does so after up to 20 s. */
  next(when: 'eager' | 'lazy'): Promise<unknown>
  /** Bytes of new objects. */
  young(): number
  /** The heap has no room for a whole young generation, so V8 makes a full collection whenever that fills. */
  isTight(): boolean
}

/** A process is calm if it allocates less than this in that time. */
const CALM = { bytes: 512 * 1024, time: 20 as Millis }

/**
 * Resolves after a full collection, soon. One in small steps keeps what dies meanwhile, and V8 gives up if that does
 * not fit. So in a tight heap, only a calm process begins one. A busy one soon gets V8's own, which keeps no garbage.
 */
export async function collectSoon(collector: Collector): Promise<void> {
  let own: Promise<'collected'> | undefined
  while (collector.isTight()) {
    own ??= collector.next('lazy').then(() => 'collected')
    const before = collector.young()
    const waited = new Promise((resolve) => setTimeout(resolve, CALM.time))
    if ((await Promise.race([own, waited])) === 'collected') return
    const allocated = collector.young() - before
    if (allocated >= 0 && allocated < CALM.bytes) break
  }
  await collector.next('eager')
}
