import { TARGETS } from './targets.ts'

/** Jazzer.js calls this for each input. */
export const fuzz = async (input: Buffer): Promise<void> =>
  TARGETS[process.env.FUZZ_TARGET!]!.check(input)
