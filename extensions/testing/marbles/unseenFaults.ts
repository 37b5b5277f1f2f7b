// Finds the faults that a test has drawn, but whose effect it cannot have seen.
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import type { Fault } from './conditions.ts'
import type { LeaderDiagram } from './drawings.ts'
import { OPTION_OF } from './inputChecks.ts'
import type { MarbleTest } from './marbleTest.ts'

/** The error for a drawing that reaches no cluster before `end`, or no server. */
export function strayDrawing({ drawings, clusters }: MarbleTest, end: Millis): Error | undefined {
  const ids = clusters.flatMap((it) => it.ids)
  for (const { call, picture, marbles, isPlayed } of drawings) {
    const [name, option] = [`${call}('${picture}')`, OPTION_OF[call]!]
    const named = marbles.flatMap(([at, value = []]) => (at < end ? (value as NodeId[]) : []))
    // A test may draw several, and choose one.
    const isGiven = clusters.some(({ inputs }) => option in inputs)
    if (!isPlayed && !isGiven && named.length > 0)
      return new ConfigError(name, 'unused', `given to the cluster as ${option}`)
    const unknown = named.find((id) => !ids.includes(id))
    if (option === 'storage' && isPlayed && isGiven && unknown !== undefined)
      return new ConfigError(`a server of ${name}`, unknown, `one of ${ids.join(', ')}`)
  }
  return undefined
}

/** A fault that still keeps the heartbeats of a diagram's last leader from the servers that know it. */
export function faultOfLeader(diagram: LeaderDiagram, faults: readonly Fault[]): Fault | undefined {
  const leader = diagram.lastLeader()
  if (leader === undefined) return undefined
  const observers = diagram.id === undefined ? diagram.ids : [diagram.id]
  return faults.find(
    (fault) =>
      observers.filter((id) => silences(fault, leader, id)).length >= observers.length / 2 &&
      !faults.some((later) => undoes(later, fault)),
  )
}

function silences({ name, value = [] }: Fault, leader: NodeId, id: NodeId): boolean {
  const lists = (value ?? []) as readonly (readonly NodeId[])[]
  if (name === 'partitions$') return lists.some((it) => it.includes(leader) !== it.includes(id))
  if (name === 'cuts$') return lists.some(([from, to]) => from === leader && to === id)
  return name === 'crash$' && value === leader
}

const undoes = (later: Fault, { name, at, value }: Fault): boolean =>
  name === 'crash$'
    ? later.name === 'restart$' && later.value === value && later.at >= at
    : later.name === name && later.at > at
