import type { Machine } from '../../../lib/types/machine.ts'

type AnyMachine = Machine<unknown, never, unknown, never, unknown>

/** The members of a machine that get a state without its version. `initial` is where `restore` begins. */
export type Shape = {
  readonly [K in 'initial' | 'query' | 'snapshot' | 'restore' | 'fingerprint']?:
    AnyMachine[K] | undefined
} & { readonly parts?: object }

/** A machine whose state changes its shape with an upgrade. */
export interface Shaped {
  readonly shapeAt?: (version: number) => Shape
}

export const shapeOf = ({ initial, query, snapshot, restore, fingerprint }: Shape): Shape => ({
  initial,
  query,
  snapshot,
  restore,
  fingerprint,
})

/** Returns the machine for the shape that its state has at `version`. */
export function machineAt<M extends object>(machine: M, version: number): M {
  const { shapeAt } = machine as Shaped
  return shapeAt === undefined ? machine : { ...machine, ...shapeAt(version) }
}
