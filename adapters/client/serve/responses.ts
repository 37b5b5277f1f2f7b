import { message, type Codec } from '../../../lib/codec.ts'
import type { Session } from '../../../lib/protocol/requests/sessions.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import { RESPONSE } from '../protocol/codes.ts'
import { encodeError } from '../protocol/errorCodec.ts'
import { beyondFrame, FRAME_OVERHEAD } from '../protocol/frameLimit.ts'
import { FrameWriter } from '../protocol/frameWriter.ts'

/** The least `maxFrameBytes`. */
const MIN_FRAME_BYTES = 64 * 1024

/** Writes the responses to one client. All of a turn go out in one frame. Throws `CommandTooLarge` for a value that the client cannot read. */
export class Responses {
  /** For all values but commands and their results. */
  readonly codec: Codec<unknown> = message('answer')
  readonly #writer = new FrameWriter()
  #isFlushing = false
  #maxPiece = Infinity

  constructor(private readonly send: (frame: Uint8Array) => void) {}

  /** Bytes of the open frame. */
  get size(): number {
    return this.#writer.size
  }

  /** Returns what is wrong with the limit. */
  setFrameLimit(bytes: number): string | undefined {
    if (bytes < MIN_FRAME_BYTES) return `a frame limit of under ${MIN_FRAME_BYTES} bytes`
    this.#maxPiece = bytes - FRAME_OVERHEAD
  }

  session(id: number, { index, term }: Session): void {
    this.#begin(RESPONSE.session, id, 16)
    this.#writer.u53(index)
    this.#writer.u53(term)
  }

  applied(id: number, index: Index, term: Term, result: Uint8Array): void {
    this.#makeRoom('result', result)
    this.#begin(RESPONSE.applied, id, 16)
    this.#writer.u53(index)
    this.#writer.u53(term)
    this.#writer.writeBytes(result)
  }

  answer(id: number, answer: Uint8Array): void {
    this.#makeRoom('result', answer)
    this.#begin(RESPONSE.answer, id, 0)
    this.#end(answer)
  }

  event(id: number, index: Index, event: Uint8Array, isLastOfEntry: boolean): void {
    this.#makeRoom(index === 0 ? 'result' : 'event', event)
    this.#begin(isLastOfEntry ? RESPONSE.event : RESPONSE.eventPart, id, 8)
    this.#writer.u53(index)
    this.#end(event)
  }

  progress(id: number, index: Index): void {
    this.#begin(RESPONSE.progress, id, 8)
    this.#writer.u53(index)
  }

  failed(id: number, error: unknown): void {
    const bytes = encodeError(error, this.codec, this.#maxPiece)
    if (this.size + bytes.length > this.#maxPiece) this.#flush()
    this.#begin(RESPONSE.failed, id, 0)
    this.#writer.writeBytes(bytes)
  }

  leader(term: Term, id: string, address: string): void {
    this.#begin(RESPONSE.leader, 0, 8)
    this.#writer.u53(term)
    this.#writer.writeBytes(new TextEncoder().encode(id))
    this.#writer.writeBytes(new TextEncoder().encode(address))
  }

  #makeRoom(what: string, { length }: Uint8Array): void {
    if (this.size + length <= this.#maxPiece) return
    if (length > this.#maxPiece) throw beyondFrame(what, length, this.#maxPiece, 'client')
    this.#flush()
  }

  #begin(code: number, id: number, size: number): void {
    if (this.#writer.isFull) this.#flush()
    this.#writer.item(code, id, size)
    if (this.#isFlushing) return
    this.#isFlushing = true
    queueMicrotask(this.#flush)
  }

  /** A large response counts at once, before other clients get theirs. */
  #end(bytes: Uint8Array): void {
    this.#writer.writeBytes(bytes)
    if (this.#writer.isFull) this.#flush()
  }

  readonly #flush = (): void => {
    this.#isFlushing = false
    if (this.#writer.size > 0) this.send(this.#writer.finish())
  }
}
