import { mapPayloads, type Batch } from '../../lib/protocol/batch.ts'
import { SESSION_HEADER_BYTES, RequestReader } from '../../lib/protocol/requests/sessions.ts'
import type { Index, Term } from '../../lib/protocol/types.ts'
import { rangeDecoder, type Codec } from '../../lib/codec.ts'
import { Undecodable } from '../../lib/codec/errors.ts'
import type { Commit } from '../../lib/types/node.ts'

/** Decodes the commands of a batch in order, applied or not. Returns none for the engine's own entries. */
export function commandsIn<C>(batch: Batch, codec: Codec<C>): Commit<C>[] {
  const { kind, term } = batch
  if (kind !== 'command' && kind !== 'request') return []
  const commits: Commit<C>[] = []
  const decode = rangeDecoder(codec)
  const requests = new RequestReader()
  // Binary values are views, and their reader must not be able to change the log.
  const own = { ...batch, bytes: Uint8Array.prototype.slice.call(batch.bytes) }
  mapPayloads(own, (bytes, start, end, index) => {
    const request = kind === 'request' ? requests.read(bytes, start, end) : undefined
    // The entry that opens a session has no command.
    if (kind === 'request' && !(request !== undefined && 'session' in request)) return
    const at = kind === 'request' ? start + SESSION_HEADER_BYTES : start
    try {
      commits.push({ index, term, command: decode(bytes, at, end) })
    } catch (cause) {
      commits.push(undecodable(bytes.subarray(at, end), index, term, cause))
    }
  })
  return commits
}

/** The commit of a command that the codec cannot decode. */
export const undecodable = <C>(bytes: Uint8Array, index: Index, term: Term, cause: unknown) => ({
  index,
  term,
  command: new Uint8Array(bytes) as C,
  error: new Undecodable(cause),
})
