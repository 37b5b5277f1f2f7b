import type { Codec } from '../../../lib/codec.ts'
import { withItems } from '../../../lib/results/iterators.ts'
import { hasIterator, showsIterator } from '../../../lib/results/search.ts'

/** Encodes the result of a query with an array in place of each iterator. */
export function encodeAnswer(codec: Codec<unknown>, answer: unknown): Uint8Array {
  if (showsIterator(answer)) return codec.encode(withItems(answer))
  try {
    return codec.encode(answer)
  } catch (error) {
    // The codec refuses an iterator, so only then is the whole search worth its time.
    if (!hasIterator(answer)) throw error
    return codec.encode(withItems(answer))
  }
}
