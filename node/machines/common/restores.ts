import { concatAll, filter, map, pipe, type OperatorFunction } from 'rxjs'
import { isCovering } from '../../../lib/protocol/routine.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index } from '../../../lib/protocol/types.ts'

export const restored: OperatorFunction<Step, Index> = pipe(
  filter(({ restore }) => restore?.isLast === true),
  map(({ restore }) => restore!.mark.index),
)

/** `restored` for a durable machine: its database covers a snapshot, and often entries after it. */
export const covered: OperatorFunction<Step, Index> = pipe(
  map(({ events }) => events.filter(isCovering)),
  filter((events) => events.length > 0),
  concatAll(),
  map(({ index }) => index),
)
