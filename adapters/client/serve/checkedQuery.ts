import type { Codec } from '../../../lib/codec.ts'
import type { Decision } from './checks.ts'
import type { Permissions } from './permissions.ts'
import { NO_BYTES, type ClientRequest } from './requestTable.ts'

/** The query of a live query, whose check runs again before each answer. */
export interface CheckedQuery {
  /** The query as its latest check has left it. */
  value(): unknown
  check(): Decision
  /** Call it once after a check. Returns whether that has left another query than the check before. */
  hasChanged(): boolean
}

/** For checks that only read. */
export function fixedQuery(request: ClientRequest, permissions: Permissions): CheckedQuery {
  const again = { ...request, bytes: NO_BYTES }
  return {
    value: () => again.value,
    check: () => permissions.decide(again),
    hasChanged: () => false,
  }
}

/** Each check gets the query as the client sent it, or one that adds a prefix would add it twice. */
export function writableQuery(
  request: ClientRequest,
  permissions: Permissions,
  codec: Codec<unknown>,
): CheckedQuery {
  let content = contentOf(request.value, codec)
  return {
    value: () => request.value,
    check() {
      request.value = codec.decode(new Uint8Array(request.bytes))
      return permissions.decide(request)
    },
    hasChanged() {
      const before = content
      content = contentOf(request.value, codec)
      return before === undefined || content === undefined || Buffer.compare(before, content) !== 0
    },
  }
}

/** A query stays in this process, so a check may write what cannot be encoded. */
function contentOf(query: unknown, codec: Codec<unknown>): Uint8Array | undefined {
  try {
    return new Uint8Array(codec.encode(query))
  } catch {
    return undefined
  }
}
