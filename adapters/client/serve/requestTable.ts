import { firstOutstanding } from '../../../lib/protocol/requests/floors.ts'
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
export const REQUESTS = {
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
} as const satisfies Record<RequestType, Row>

/** The requests that need a check. */
export type GuardedType = {
  [T in RequestType]: (typeof REQUESTS)[T]['needs'] extends RequestKind ? T : never
}[RequestType]

/** What all commands of a frame share. */
export interface FrameHead {
  readonly session: Session
  readonly lowest: number
}

/** A request as it has arrived. It has no value that the node could run: only `Passed` has one. */
export interface ClientRequest<T extends RequestType = RequestType> {
  readonly type: T
  readonly row: Row & Pick<(typeof REQUESTS)[T], 'needs'>
  readonly id: number
  readonly head: FrameHead
  /** The sequence number of a command, the index at which a stream begins, or a limit. */
  readonly number: number
  readonly consistency: Consistency
  /** What the client has sent. */
  bytes: Uint8Array
}

export type GuardedRequest = ClientRequest<GuardedType>

/** A request that concerns only its own connection. */
export type ControlRequest = ClientRequest<Exclude<RequestType, GuardedType>>

export const isGuarded = (request: GuardedRequest | ControlRequest): request is GuardedRequest =>
  request.row.needs !== 'nothing'

const TYPES: (RequestType | undefined)[] = []
for (const type of Object.keys(REQUEST) as RequestType[]) TYPES[REQUEST[type]] = type

export const NO_BYTES = new Uint8Array(0)

/** Reads the next request of a frame, or returns what is wrong with it. */
export function readRequest(
  items: ByteReader,
  head: FrameHead,
): GuardedRequest | ControlRequest | string {
  const code = items.u8()
  const id = items.u32()
  const type = TYPES[code]
  if (type === undefined) return `unknown request type ${code}`
  const row: Row = REQUESTS[type]
  const number = row.field === 'number' ? items.u53() : 0
  const consistency =
    row.field === 'consistency' ? consistencyOf(items.u8(), items.u53()) : 'linearizable'
  const bytes = row.piece === undefined ? NO_BYTES : items.readBytes()
  if (consistency === undefined) return 'unknown consistency level'
  if (items.isBroken) return 'an item is incomplete'
  if (
    type === 'propose' &&
    (head.session.index === 0 ||
      firstOutstanding({ sequence: number, lowest: head.lowest }) > number)
  )
    return 'a command without a session or with a wrong sequence number'
  return { type, row, id, head, number, consistency, bytes } as GuardedRequest | ControlRequest
}
