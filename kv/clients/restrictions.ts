// A follower asks its leader in datagrams what the cluster must refuse.

import { randomUUID } from 'node:crypto'
import {
  defer,
  EMPTY,
  filter,
  ignoreElements,
  interval,
  map,
  merge,
  mergeMap,
  of,
  startWith,
  tap,
  type Observable,
} from 'rxjs'
import type { NodeId } from 'rxraft'
import type { StoreNode } from '../store/types.ts'

export interface Restrictions {
  /** The message of `OverLimit`, while a server is full. */
  readonly space?: string | undefined
}

/** A reply repeats the ticket of its question. */
interface Message {
  readonly ticket: string
  readonly restrictions?: Restrictions
}

type Node = Pick<StoreNode, 'tools' | 'scheduler'>

/** Tells these datagrams from those of other tools. JSON follows. */
const TAG = Buffer.from('kvr1')
/** Milliseconds between two questions, which may get lost. */
const ASK_INTERVAL = 100

const send = ({ tools }: Node, to: NodeId, message: Message): void =>
  tools.send(to, Buffer.concat([TAG, Buffer.from(JSON.stringify(message))]))

const messagesAt = ({ tools }: Node): Observable<Message & { readonly from: NodeId }> =>
  tools.received$.pipe(
    filter(({ bytes }) => TAG.equals(bytes.subarray(0, TAG.length))),
    mergeMap(({ from, bytes }) => {
      try {
        const text = new TextDecoder().decode(bytes.subarray(TAG.length))
        return of({ ...(JSON.parse(text) as Message), from })
      } catch {
        return EMPTY
      }
    }),
  )

/** `own` returns `undefined` while this server does not lead. */
export const answerFollowers = (
  node: Node,
  own: () => Restrictions | undefined,
): Observable<unknown> =>
  messagesAt(node).pipe(
    filter(({ restrictions }) => restrictions === undefined),
    tap(({ from, ticket }) => {
      const restrictions = own()
      if (restrictions !== undefined) send(node, from, { ticket, restrictions })
    }),
  )

/** Asks while it is subscribed to, and emits each reply. */
export const askLeader = (node: Node, leader: NodeId): Observable<Restrictions> =>
  defer(() => {
    const ticket = randomUUID()
    const asked$ = interval(ASK_INTERVAL, node.scheduler).pipe(
      startWith(0),
      tap(() => send(node, leader, { ticket })),
      ignoreElements(),
    )
    return merge(messagesAt(node), asked$).pipe(
      filter((message) => message.ticket === ticket),
      map(({ restrictions }) => restrictions),
      filter(Boolean),
    )
  })
