import type { Observable } from 'rxjs'
import { messageOf, NotCaughtUp, NotLeader, type Index, type Status } from 'rxraft'
import type { AnyNode } from './anyNode.ts'
import { Refusal, unavailable } from './http/replies.ts'

/** Latest status of the node, which `status$` replays. Throws the error that stopped the node. */
export function currentStatus({ status$ }: Pick<AnyNode, 'status$'>): Status {
  let now: Status | undefined
  let failure: unknown
  status$
    .subscribe({ next: (status) => (now = status), error: (error: unknown) => (failure = error) })
    .unsubscribe()
  if (now !== undefined) return now
  throw new Refusal(unavailable('stopped', `the node is stopped${reasonOf(failure)}`))
}

export const isWitness = (node: Pick<AnyNode, 'id' | 'status$'>): boolean =>
  currentStatus(node).members.witnesses?.includes(node.id) === true

/** The value that a stream replays. */
export function latestOf<T>(value$: Observable<T> | undefined): T | undefined {
  let latest: T | undefined
  value$?.subscribe({ next: (value) => (latest = value), error: () => undefined }).unsubscribe()
  return latest
}

const reasonOf = (failure: unknown): string =>
  failure === undefined ? '' : `: ${messageOf(failure)}`

/**
 * Index of the last committed entry, for watches that start now. Throws `NotLeader` without a
 * leader, and `NotCaughtUp` if this server does not know the index yet.
 */
export function currentIndex(node: Pick<AnyNode, 'status$'>): Index {
  const { leader, isCaughtUp, appliedIndex, commitIndex, lastIndex } = currentStatus(node)
  if (leader === undefined) throw new NotLeader(undefined)
  if (!isCaughtUp) throw new NotCaughtUp(appliedIndex, lastIndex, leader)
  return commitIndex
}
