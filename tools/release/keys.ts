import type { Check } from './check.ts'
import type { Inputs } from './inputs.ts'
import { hashOf } from './tree.ts'

/** The key of a command's outcome by the check's name, or of each spec's outcome by its path. */
export type Keys = ReadonlyMap<string, string>

const RUNTIME = `${process.version} ${process.platform} ${process.arch}`

const keyOf = (...parts: string[]): string => hashOf([RUNTIME, ...parts]).slice(0, 32)

export function keysOf(check: Check, inputs: Inputs): Keys {
  if ('command' in check) return new Map([[check.name, keyOf(check.command, check.inputs(inputs))]])
  return new Map(check.specs.map((it) => [it, keyOf(it, check.tag ?? '', inputs.reachedFrom(it))]))
}

/** A new product gets new seeds, and keeps them while its specs are mended. */
export const seedOf = (inputs: Inputs): number => 1 + parseInt(inputs.product().slice(0, 7), 16)
