// A table is written in small pieces. Any other state is one piece, whose encoder has to remember each of its objects.
import type { Gauge } from './gauge.ts'
import { measureState } from './stateUses.ts'

/** For each object, with a set that has just doubled. */
const OBJECT_BYTES = 100
/** Below this share of the heap, every state has room for its snapshot. */
const SAFE_SHARE = 1 / 3
/** An estimate holds until the heap has changed by this share. */
const STEP = 1 / 50

interface Whole {
  readonly parts?: Readonly<Record<string, object>>
  readonly snapshot?: unknown
}

/** About the heap that a snapshot needs beside the state. A machine with `snapshot` chooses its own pieces. */
export function snapshotRoom(machine: object, state: unknown): number {
  const { parts, snapshot } = machine as Whole
  if (state === undefined) return 0
  if (parts === undefined)
    return snapshot ? 0 : OBJECT_BYTES * (measureState(machine, state).looseObjects ?? 0)
  const states = state as Readonly<Record<string, unknown>>
  return Object.keys(parts).reduce((sum, name) => sum + snapshotRoom(parts[name]!, states[name]), 0)
}

/** Counts that room as used. */
export function withSnapshotRoom(gauge: Gauge, machine: object, stateOf: () => unknown): Gauge {
  let known = { heap: 0, room: 0 }
  return {
    ...gauge,
    read() {
      const usage = gauge.read()
      const { heap } = usage
      if (heap < SAFE_SHARE * gauge.limits.heap) return usage
      if (Math.abs(heap - known.heap) >= STEP * gauge.limits.heap)
        known = { heap, room: roomOrNone(machine, stateOf()) }
      return { ...usage, heap: heap + known.room }
    },
  }
}

function roomOrNone(machine: object, state: unknown): number {
  try {
    return Math.round(snapshotRoom(machine, state))
  } catch {
    // A proxy in the state has thrown.
    return 0
  }
}
