import type { Message } from '../protocol/messages.ts'

/** An integer takes 8 bytes, a flag takes one. */
export type FieldKind = 'integer' | 'flag'

type Fields<M> = {
  readonly [
    F in Exclude<keyof M, 'type' | 'batches' | 'members' | 'bytes' | 'value'>
  ]: M[F] extends boolean ? 'flag' : 'integer'
}

type Layouts = {
  readonly [T in Message['type']]: readonly [
    code: number,
    fields: Fields<Extract<Message, { type: T }>>,
  ]
}

/** The code of each message, and its fields in the order in which they are sent. */
const layouts: Layouts = {
  requestVote: [
    1,
    { term: 'integer', pre: 'flag', handedOver: 'flag', lastIndex: 'integer', lastTerm: 'integer' },
  ],
  vote: [2, { term: 'integer', pre: 'flag', granted: 'flag' }],
  append: [3, { term: 'integer', prevIndex: 'integer', prevTerm: 'integer', commit: 'integer' }],
  appended: [4, { term: 'integer', match: 'integer' }],
  rejected: [
    5,
    { term: 'integer', prevIndex: 'integer', hintIndex: 'integer', hintTerm: 'integer' },
  ],
  heartbeat: [6, { term: 'integer', commit: 'integer', commitTerm: 'integer', round: 'integer' }],
  heartbeatReply: [7, { term: 'integer', round: 'integer' }],
  readIndex: [8, { term: 'integer', ticket: 'integer' }],
  readIndexReply: [9, { term: 'integer', ticket: 'integer', index: 'integer' }],
  install: [
    10,
    {
      term: 'integer',
      index: 'integer',
      indexTerm: 'integer',
      offset: 'integer',
      isLast: 'flag',
      checksum: 'integer',
    },
  ],
  installed: [11, { term: 'integer', index: 'integer', end: 'integer' }],
  timeoutNow: [12, { term: 'integer' }],
  fingerprint: [13, { term: 'integer', index: 'integer' }],
  forward: [
    14,
    {
      term: 'integer',
      channel: 'integer',
      sequence: 'integer',
      lowest: 'integer',
      isRequest: 'flag',
      count: 'integer',
    },
  ],
  forwarded: [15, { term: 'integer', channel: 'integer', sequence: 'integer', index: 'integer' }],
  declined: [
    16,
    {
      term: 'integer',
      channel: 'integer',
      sequence: 'integer',
      isShortOfSpace: 'flag',
      isLeaving: 'flag',
    },
  ],
  roundTrip: [17, { term: 'integer', ms: 'integer' }],
  full: [18, { term: 'integer' }],
}

/** The layout of one message, as a list for loops. */
export interface MessageLayout {
  readonly type: Message['type']
  readonly code: number
  readonly fields: readonly (readonly [name: string, kind: FieldKind])[]
  /** Bytes of the code and the fields. */
  readonly size: number
}

export const layoutOf: ReadonlyMap<string, MessageLayout> = new Map(
  Object.entries(layouts).map(([type, [code, named]]) => {
    const fields = Object.entries(named) as [string, FieldKind][]
    const size = fields.reduce((sum, [, kind]) => sum + (kind === 'integer' ? 8 : 1), 1)
    return [type, { type: type as Message['type'], code, fields, size }]
  }),
)

export const layoutOfCode: ReadonlyMap<number, MessageLayout> = new Map(
  [...layoutOf.values()].map((plan) => [plan.code, plan]),
)
