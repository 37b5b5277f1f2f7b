import { Arena } from '../../../lib/protocol/support/arena.ts'
import { LENGTH_BYTES } from '../../../lib/protocol/batch.ts'
import { writeU32 } from '../../../lib/protocol/support/integers.ts'
import {
  SESSION_HEADER_BYTES,
  writeRequest,
  writeSessionLimits,
  type RequestHeader,
  type SessionLimits,
} from '../../../lib/protocol/requests/sessions.ts'

/** Packs commands into the bytes of a batch, with one copy of each command. */
export class BatchBuilder {
  readonly #arena: Arena

  constructor(slabBytes?: number) {
    this.#arena = new Arena(slabBytes)
  }

  /** Bytes of the open batch. */
  get size(): number {
    return this.#arena.size
  }

  add(payload: Uint8Array): void {
    const arena = this.#arena
    arena.reserve(LENGTH_BYTES + payload.length)
    writeU32(arena.bytes, arena.end, payload.length)
    arena.end += LENGTH_BYTES
    arena.add(payload)
  }

  /** Adds a command behind its request id, or the limits that open a session. */
  addRequest(header: RequestHeader | SessionLimits, payload: Uint8Array): void {
    const arena = this.#arena
    const length = SESSION_HEADER_BYTES + payload.length
    arena.reserve(LENGTH_BYTES + length)
    writeU32(arena.bytes, arena.end, length)
    if ('session' in header) writeRequest(arena.bytes, arena.end + LENGTH_BYTES, header)
    else writeSessionLimits(arena.bytes, arena.end + LENGTH_BYTES, header)
    arena.end += LENGTH_BYTES + SESSION_HEADER_BYTES
    arena.add(payload)
  }

  /** Returns the batch and begins another. The returned bytes never change. */
  finish(): Uint8Array {
    return this.#arena.take()
  }
}
