import { randomAt } from '../../../lib/protocol/clock/chance.ts'
import type { Stamp } from '../../../lib/protocol/entries/stamps.ts'
import type { ApplyContext } from '../../../lib/types/machine.ts'

/** The context with the time and chance of a stamp. Its random numbers begin anew. */
export function withStamp(context: ApplyContext, stamp: Partial<Stamp> | undefined): ApplyContext {
  if (stamp?.now === undefined) return context
  const { now, seed } = stamp as Stamp
  return { ...context, now, seed, random: randomAt(stamp as Stamp, context.index) }
}
