import { filter, ignoreElements, merge, Observable, Subject, tap } from 'rxjs'
import { CHUNK_RULE, Draft, DRAFT_READER } from '../../../lib/contracts/draft.ts'
import { InvariantError } from '../../../lib/protocol/errors.ts'
import type { ChunkRead, ChunkRefused, ChunkWritten } from '../../../lib/protocol/storage.ts'
import type { DiskEvent, DiskRequest, Loaded, WriteChunk } from '../../../lib/protocol/storage.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'

type Answer = ChunkWritten | ChunkRefused | ChunkRead

/** Yields requests, is resumed with their answers, and returns the answer for the node. */
type Dialogue = Generator<DiskRequest, Answer, Answer>

const isAnswer = (event: DiskEvent): event is Answer =>
  event.type === 'chunkRead'
    ? event.reader === DRAFT_READER
    : event.type === 'chunkWritten' || event.type === 'chunkRefused'

/**
 * Completes a snapshot only when its bytes have come back unchanged through the user's operators. Otherwise it errors
 * with `InvariantError`. Does nothing if `draftOf` returns no draft.
 */
export const withReadBack =
  (storage: Storage, draftOf: (loaded: Loaded) => Draft | undefined): Storage =>
  (requests) =>
    new Observable<DiskEvent>((output) => {
      const own$ = new Subject<DiskRequest>()
      const waiting: Dialogue[] = []
      let writer: CheckingWriter | undefined
      let hasEnded = false
      const begin = (dialogue: Dialogue) => own$.next(dialogue.next().value as DiskRequest)
      const endIfIdle = () => {
        if (hasEnded && waiting.length === 0) own$.complete()
      }
      const passes = (request: DiskRequest): boolean => {
        if (writer === undefined || request.type !== 'writeChunk') return true
        if (waiting.push(writer.write(request)) === 1) begin(waiting[0]!)
        return false
      }
      const complete = () => {
        hasEnded = true
        endIfIdle()
      }
      const onEvent = (event: DiskEvent): void => {
        const stored = event.type === 'restored' && draftOf(event)
        if (stored) writer = new CheckingWriter(stored)
        if (waiting.length === 0 || !isAnswer(event)) return output.next(event)
        const step = waiting[0]!.next(event)
        if (!step.done) return own$.next(step.value)
        output.next(step.value)
        waiting.shift()
        if (waiting[0]) begin(waiting[0])
        endIfIdle()
      }
      const passed$ = requests.pipe(filter(passes), tap({ complete }))
      return merge(own$, passed$).pipe(storage, tap(onEvent), ignoreElements()).subscribe(output)
    })

class CheckingWriter {
  readonly #sent: Draft
  /** Bytes that have come back. `Infinity` if an operator keeps this snapshot itself, so that they cannot. */
  #checked = 0

  constructor(private readonly stored: Draft) {
    this.#sent = new Draft(stored.readBytes)
  }

  *write(chunk: WriteChunk): Dialogue {
    if (chunk.offset === 0) this.#reset()
    this.#sent.add(chunk)
    const { end } = this.#sent
    const answer = yield { ...chunk, isLast: false, checksum: undefined }
    if (answer.type === 'chunkRefused') return answer
    if (this.stored.end < end) this.#checked = Infinity
    const due = chunk.isLast ? end : end - (end % this.stored.readBytes)
    while (this.#checked < due) {
      const { index } = chunk.mark
      const read = yield { type: 'readChunk', index, offset: this.#checked, reader: DRAFT_READER }
      this.#compare(read as ChunkRead)
    }
    if (!chunk.isLast) return answer
    this.#reset()
    return yield { ...chunk, offset: end, bytes: new Uint8Array() }
  }

  #compare({ index, offset, bytes }: ChunkRead): void {
    this.#checked = bytes?.length ? offset + bytes.length : Infinity
    if (bytes === undefined || this.#sent.has(offset, bytes)) return
    throw new InvariantError(
      `the operators around the storage read other bytes than were written, in the chunk of snapshot ${index} from byte ${offset}. ` +
        `The snapshot is dropped, and the log stays. ${CHUNK_RULE}`,
    )
  }

  #reset(): void {
    this.#checked = 0
    this.#sent.clear()
    this.stored.clear()
  }
}
