import type { Fleet } from '../fleet.ts'
import type { Server } from '../server.ts'

/** The target and the parameters of a fault. */
export interface FaultContext {
  readonly victims: readonly Server[]
  readonly others: readonly Server[]
  readonly fleet: Fleet
  /** From 0 to 1, excluding 1: intensity or variant of the fault. */
  readonly strength: number
  /** Milliseconds. */
  readonly duration: number
}

/** Ends the fault and returns the number of its effects, in the unit of its kind. */
export type StopFault = () => Promise<number> | number

/** Starts the fault. */
export type Fault = (context: FaultContext) => Promise<StopFault> | StopFault

/** Combines the parts of a fault. */
export function all(stops: readonly (() => number)[]): StopFault {
  return () => stops.reduce((sum, stop) => sum + stop(), 0)
}
