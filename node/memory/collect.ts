// An incremental garbage collection cannot free objects that die while it runs, and V8 ends the process if those do not
// fit. So this file begins one only while the heap has room, or the process allocates little.
import type { Millis } from '../../lib/protocol/types.ts'

/** In bytes. */
export interface Generations {
  /** New objects. */
  readonly young: number
  /** What the young generation takes before V8 empties it. */
  readonly capacity: number
  /** What the old generation can still take. */
  readonly room: number
  /** What its pages take beyond their objects. */
  readonly gaps: number
  /** A whole young generation would not fit, so V8 makes a full collection whenever that fills. */
  readonly isTight: boolean
}

/** What a collection needs of V8. */
export interface Collector {
  read(): Generations
  /** Resolves after the next full collection. `eager` begins one, in small steps. `lazy` does so after up to 20 s. */
  next(when: 'eager' | 'lazy'): Promise<unknown>
  /** Collects in one pause, which also frees what a running collection has kept, and compacts the heap. */
  finish(): void
}

const LOOK_INTERVAL: Millis = 10
/** A calm process allocates less than this between two looks. */
const CALM_BYTES = 256 * 1024
/** One more turn of the event loop passes before a collection ends. */
const SHARE_OF_ROOM = 1 / 3

/** Resolves after a full collection, soon. A busy process with a tight heap gets V8's own. */
export async function collectSoon(collector: Collector): Promise<void> {
  if (collector.read().isTight) {
    const isSafe: Condition = ({ isTight }, allocated) => !isTight || allocated < CALM_BYTES
    if (!(await holdsBefore(collector.next('lazy'), collector, isSafe))) return
  }
  const collection = collector.next('eager')
  let kept = 0
  const isInDanger: Condition = ({ isTight, room, young }, allocated) => {
    kept = Math.min(young, kept + allocated)
    return isTight && kept > Math.max(CALM_BYTES, SHARE_OF_ROOM * room)
  }
  if (await holdsBefore(collection, collector, isInDanger)) collector.finish()
  await collection
}

/** `allocated` counts from the previous look. */
type Condition = (heap: Generations, allocated: number) => boolean

function holdsBefore(
  end: Promise<unknown>,
  collector: Collector,
  holds: Condition,
): Promise<boolean> {
  let timer: NodeJS.Timeout
  return new Promise<boolean>((resolve, reject) => {
    let before = collector.read().young
    timer = setInterval(() => {
      const heap = collector.read()
      // V8 empties the young generation when that is full.
      if (holds(heap, heap.young >= before ? heap.young - before : Infinity)) resolve(true)
      before = heap.young
    }, LOOK_INTERVAL)
    timer.unref?.()
    end.then(() => resolve(false), reject)
  }).finally(() => clearInterval(timer))
}
