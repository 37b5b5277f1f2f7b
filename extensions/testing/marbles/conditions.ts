// What the faults of a cluster have made of it at one moment.
import type { Cut, Partition } from '../../../adapters/transport/memory.ts'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { StreamName } from './inputChecks.ts'

export interface Fault {
  readonly name: StreamName | 'storage'
  readonly at: Millis
  readonly value: unknown
}

export interface Conditions {
  readonly ids: readonly NodeId[]
  /** The servers that run, each with the leader that it knows. */
  readonly running: ReadonlyMap<NodeId, NodeId | undefined>
  /** The faults so far, in their order. */
  readonly faults: readonly Fault[]
}

/** Each marble of the network or the disks replaces the one before it. */
const latest = ({ faults }: Conditions, name: Fault['name']): unknown =>
  faults.filter((it) => it.name === name).at(-1)?.value ?? []

/** Whether a marble asks for what already holds. */
export function isIdle({ name, value }: Fault, conditions: Conditions): boolean {
  const { ids, running } = conditions
  if (name === 'restart$') return running.has(value as NodeId)
  if (name === 'crash$') return ids.includes(value as NodeId) && !running.has(value as NodeId)
  return JSON.stringify(value ?? []) === JSON.stringify(latest(conditions, name))
}

/** Whether a running server has yet to miss its leader, to step down, or to find a leader. */
export function isUnsettled(conditions: Conditions): boolean {
  const { ids, running } = conditions
  const groups = latest(conditions, 'partitions$') as NonNullable<Partition>
  const cuts = latest(conditions, 'cuts$') as readonly Cut[]
  const slow = latest(conditions, 'storage') as readonly NodeId[]
  const passes = (from: NodeId, to: NodeId): boolean =>
    running.has(from) &&
    !groups.some((it) => it.includes(from) !== it.includes(to)) &&
    !cuts.some((it) => it[0] === from && it[1] === to)
  const quick = ids.filter((id) => !slow.includes(id))
  const hasMajority = (id: NodeId, among: readonly NodeId[]): boolean =>
    among.includes(id) &&
    among.filter((peer) => passes(id, peer) && passes(peer, id)).length > ids.length / 2
  return [...running].some(([id, leader]) =>
    leader === undefined
      ? hasMajority(id, ids)
      : !passes(leader, id) || !hasMajority(leader, quick),
  )
}
