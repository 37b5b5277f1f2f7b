import { filter, type MonoTypeOperatorFunction } from 'rxjs'
import { isRoutine } from '../../lib/protocol/routine.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { Step } from '../../lib/protocol/turn.ts'

/** Drops routine steps, for one subscription. */
export function skipRoutine(): MonoTypeOperatorFunction<Step> {
  let before: State | undefined
  return filter((step) => {
    const isSkipped = before !== undefined && isRoutine(before, step)
    before = step.state
    return !isSkipped
  })
}
