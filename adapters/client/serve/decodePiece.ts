import type { Codec } from '../../../lib/codec.ts'
import { CommandTooLarge } from '../../../lib/protocol/errors.ts'
import type { RaftNode } from '../../../lib/types/node.ts'
import { InvalidRequest } from '../protocol/errors.ts'
import type { Refusal } from './checks.ts'
import type { RequestMemory } from './requestMemory.ts'
import type { ClientRequest } from './requestTable.ts'
import { isRefusal } from './resolveAllow.ts'

/** What a client has sent, once it is decoded. Only a check gets it, and may write into it. */
export class Unchecked {
  constructor(readonly draft: unknown) {}
}

/** Decodes the piece of a request, or refuses it. A command that cannot be decoded must never reach the log. */
export function decodePiece<C>(
  request: ClientRequest,
  { codec, tools }: Pick<RaftNode<C, unknown>, 'codec' | 'tools'>,
  values: Codec<unknown>,
  memory: RequestMemory,
): Unchecked | NonNullable<Refusal> {
  const { id, row, bytes } = request
  if (row.piece === undefined)
    return (row.needs === 'commits' ? memory.open(request) : undefined) ?? new Unchecked(undefined)
  const isCommand = row.piece === 'command'
  if (isCommand && bytes.length > tools.maxCommandBytes)
    return new CommandTooLarge(bytes.length, tools.maxCommandBytes)
  // Later checks need these bytes without their frame, and the first could change them through a binary value.
  if (request.type === 'liveQuery' || request.type === 'watch')
    request.bytes = new Uint8Array(bytes)
  try {
    const draft = memory.decode(isCommand ? codec : values, bytes, row.piece, id)
    return (isCommand ? undefined : memory.open(request)) ?? new Unchecked(draft)
  } catch (error) {
    return isRefusal(error) ? error : new InvalidRequest(`malformed ${row.needs}`)
  }
}
