import type { Session } from '../../../lib/protocol/requests/sessions.ts'
import type { Consistency } from '../../../lib/types/node.ts'
import type { ByteReader } from '../protocol/byteReader.ts'
import { consistencyOf, REQUEST } from '../protocol/codes.ts'
import type { RequestKind } from './allow.ts'

type RequestType = keyof typeof REQUEST

interface Row {
  /** The function of `allow` that decides. `nothing`: the request concerns only its own connection. */
  readonly needs: RequestKind | 'nothing'
  /** The field behind its number on the wire. */
  readonly field?: 'number' | 'consistency'
  /** What the bytes at its end contain. */
  readonly piece?: 'command' | 'question' | 'topic' | 'secret'
  /** Whether it waits for the checks of earlier such requests. */
  readonly keepsOrder: boolean
}

/** Every request of the protocol. `Permissions` decides each by its row. */
export const REQUESTS: Readonly<Record<RequestType, Row>> = {
  session: { needs: 'command', keepsOrder: false },
  sessionFor: { needs: 'command', piece: 'command', keepsOrder: false },
  propose: { needs: 'command', field: 'number', piece: 'command', keepsOrder: true },
  query: { needs: 'query', field: 'consistency', piece: 'question', keepsOrder: false },
  liveQuery: { needs: 'query', piece: 'question', keepsOrder: false },
  more: { needs: 'nothing', keepsOrder: false },
  commits: { needs: 'commits', field: 'number', keepsOrder: false },
  // A watch for new events must begin before the commands that follow it.
  watch: { needs: 'watch', field: 'number', piece: 'topic', keepsOrder: true },
  cancel: { needs: 'nothing', keepsOrder: false },
  frameLimit: { needs: 'nothing', field: 'number', keepsOrder: false },
  secret: { needs: 'nothing', piece: 'secret', keepsOrder: false },
}

/** What all commands of a frame share. */
export interface FrameHead {
  readonly session: Session
  readonly lowest: number
}

/** A request as it has arrived. */
export interface ClientRequest {
  readonly type: RequestType
  readonly row: Row
  readonly id: number
  readonly head: FrameHead
  /** The sequence number of a command, the index at which a stream begins, or a limit. */
  readonly number: number
  readonly consistency: Consistency
  /** What the client has sent. */
  bytes: Uint8Array
  /** What the bytes contain, once they are decoded. A check may write into it. */
  value: unknown
  /** Whether `value` is that of an earlier request, whose check has allowed it. */
  isChecked: boolean
}

const TYPES: (RequestType | undefined)[] = []
for (const type of Object.keys(REQUEST) as RequestType[]) TYPES[REQUEST[type]] = type

export const NO_BYTES = new Uint8Array(0)

/** Reads the next request of a frame, or returns what is wrong with it. */
export function readRequest(items: ByteReader, head: FrameHead): ClientRequest | string {
  const code = items.u8()
  const id = items.u32()
  const type = TYPES[code]
  if (type === undefined) return `unknown request type ${code}`
  const row = REQUESTS[type]
  const number = row.field === 'number' ? items.u53() : 0
  const consistency =
    row.field === 'consistency' ? consistencyOf(items.u8(), items.u53()) : 'linearizable'
  const bytes = row.piece === undefined ? NO_BYTES : items.readBytes()
  if (consistency === undefined) return 'unknown consistency level'
  if (items.isBroken) return 'an item is incomplete'
  if (type === 'propose' && (head.session.index === 0 || head.lowest > number))
    return 'a command without a session or with a wrong sequence number'
  return { type, row, id, head, number, consistency, bytes, value: undefined, isChecked: false }
}
