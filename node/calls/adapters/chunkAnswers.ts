import { InvariantError } from '../../../lib/protocol/errors.ts'
import type { DiskEvent, DiskRequest } from '../../../lib/protocol/storage.ts'
import type { Index, NodeId } from '../../../lib/protocol/types.ts'

/** Far more than the writer or one reader has outstanding. */
const REMEMBERED = 256

/** No server has this id. */
const WRITER = ''

const written = (index: Index, end: number, isLast: boolean): string =>
  `${isLast ? 'the last' : 'a'} chunk of snapshot ${index} that ends at byte ${end}`

const read = (index: Index, offset: number): string =>
  `a chunk of snapshot ${index} from byte ${offset}`

/** The reducer takes an answer that fits no request for a late one, and would wait for ever. */
export class ChunkAnswers {
  readonly #expected = new Map<NodeId, string[]>()

  expect(request: DiskRequest): void {
    if (request.type === 'readChunk') this.#add(request.reader, read(request.index, request.offset))
    if (request.type !== 'writeChunk') return
    const { mark, offset, bytes, isLast } = request
    this.#add(WRITER, written(mark.index, offset + bytes.length, isLast))
  }

  /** Throws `InvariantError` for a chunk that nobody has asked for. */
  check(event: DiskEvent): void {
    if (event.type === 'chunkRead') this.#find(event.reader, read(event.index, event.offset))
    if (event.type === 'chunkWritten')
      this.#find(WRITER, written(event.index, event.end, event.isLast))
  }

  #add(asker: NodeId, answer: string): void {
    const others = (this.#expected.get(asker) ?? []).filter((other) => other !== answer)
    this.#expected.set(asker, [...others.slice(-REMEMBERED), answer])
  }

  #find(asker: NodeId, answer: string): void {
    const expected = this.#expected.get(asker) ?? []
    if (expected.includes(answer)) return
    const deed = asker === WRITER ? 'written' : `read, for "${asker}",`
    throw new InvariantError(
      `the storage has ${deed} ${answer}, but was asked for ${expected.at(-1) ?? 'none'}. ` +
        'An operator must keep the offset and the length of each chunk. To compress or encrypt snapshots, convert the values in `storageOn`',
    )
  }
}
