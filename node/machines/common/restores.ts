import { concatAll, concatMap, filter, map, pipe, type OperatorFunction } from 'rxjs'
import { isCovering } from '../../../lib/protocol/additions/shortcuts/routine.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index } from '../../../lib/protocol/types.ts'

/** `isFinishing` tells whether the machine needs further turns after the last chunk. */
export const restored = (isFinishing: () => boolean): OperatorFunction<Step, Index> =>
  concatMap(({ restore, events }) => [
    ...events.flatMap((event) =>
      event.type === 'pieceRestored' && event.isLate ? event.index : [],
    ),
    ...(restore?.isLast === true && !isFinishing() ? [restore.mark.index] : []),
  ])

/** `restored` for a durable machine: its database covers a snapshot, and often entries after it. */
export const covered: OperatorFunction<Step, Index> = pipe(
  map(({ events }) => events.filter(isCovering)),
  filter((events) => events.length > 0),
  concatAll(),
  map(({ index }) => index),
)
