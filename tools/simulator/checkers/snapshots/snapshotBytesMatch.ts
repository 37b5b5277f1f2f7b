import type { Index, NodeId, Position } from '../../../../lib/protocol/types.ts'
import type { CheckerFactory, Observation } from '../observation.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'

/** The snapshot that a state machine is creating. */
interface CreatedSnapshot {
  index: Index
  end: number
  print: number
}

/**
 * A snapshot on disk equals, byte for byte, one that a state machine created for the same entry, on this
 * server or another.
 */
export const snapshotBytesMatch: CheckerFactory = (violate) => {
  const given = new Map<string, Set<number>>()
  const memories = new PerIncarnation<CreatedSnapshot>(() => ({ index: 0, end: 0, print: START }))
  const newest = new Map<NodeId, Uint8Array>()
  const witnesses = new Set<NodeId>()

  const onStep = ({
    id,
    life: incarnation,
    step,
  }: Extract<Observation, { type: 'step' }>): void => {
    for (const witness of step.state.members.witnesses) witnesses.add(witness)
    for (const event of step.events) {
      if (event.type !== 'captured') continue
      const memory = memories.of(id, incarnation)
      if (event.offset === 0) Object.assign(memory, { index: event.index, end: 0, print: START })
      if (event.index !== memory.index || event.offset !== memory.end) continue
      memory.end += event.bytes.length
      memory.print = hashOf(event.bytes, memory.print)
      if (!event.isLast) continue
      const key = formatPosition(event)
      given.set(key, (given.get(key) ?? new Set()).add(memory.print))
    }
  }

  return {
    name: 'snapshot bytes match',
    observe: (seen) => {
      if (seen.type === 'step') onStep(seen)
      if (seen.type !== 'durable' || seen.snapshot === undefined) return
      const { mark, bytes } = seen.snapshot
      if (newest.get(seen.id) === bytes) return
      newest.set(seen.id, bytes)
      // The snapshot of a witness is empty, because it has no state.
      if (bytes.length === 0 && witnesses.has(seen.id)) return
      if (given.get(formatPosition(mark))?.has(hashOf(bytes, START)) === true) return
      violate(
        `no state machine created the snapshot ${formatPosition(mark)} on the disk of ${seen.id}`,
      )
    },
  }
}

const formatPosition = ({ index, term }: Position): string => `${index}@${term}`

const START = 0x811c9dc5

/** FNV-1a. */
function hashOf(bytes: Uint8Array, before: number): number {
  let print = before
  for (let i = 0; i < bytes.length; i++) print = Math.imul(print ^ bytes[i]!, 0x01000193)
  return print
}
