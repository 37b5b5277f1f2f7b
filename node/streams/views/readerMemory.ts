import type { Holding } from '../../../lib/support/clientMemory.ts'
import type { Content } from '../contents.ts'

/** Measured bytes: a reader, one thing that it has read, an item of a flat content, and a small row. */
const [READER, WATCH, TOKEN, ROW] = [1_500, 450, 16, 128]

/** A larger reader leaves some room to the others. */
const FEW_BYTES = 16_000

/** Counts what the reader of a client's query holds after a run. Returns false if there is no room. */
export function countReader(
  holding: Holding,
  key: unknown,
  content: Content,
  watches = 0,
): boolean {
  const bytes = READER + memoryOfToken(key) + memoryOf(content) + WATCH * watches
  return holding.resize(bytes, holding.bytes > 0 ? 'growth' : bytes < FEW_BYTES ? 'small' : 'large')
}

/** Nothing tells whether the state shares a string or a row, so each counts. */
function memoryOf(content: Content): number {
  if (content === undefined) return 0
  return Array.isArray(content)
    ? content.reduce<number>((sum, token) => sum + memoryOfToken(token), 0)
    : content.tables.reduce((sum, { size }) => sum + ROW * size, content.bytes.length)
}

const memoryOfToken = (token: unknown): number =>
  TOKEN + (typeof token === 'string' ? 2 * token.length : 0)
