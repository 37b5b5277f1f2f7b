import type { Observable } from 'rxjs'
import { NoState } from '../../../lib/protocol/errors.ts'
import { leaderOf, type State } from '../../../lib/protocol/state.ts'
import { isStateless } from '../../../lib/protocol/additions/cluster/witnesses.ts'
import type { View } from '../../machines/driver.ts'
import { sequence } from '../sequence.ts'
import { isReadable, isRepairedAfter, Pace, whileRunning, type Source } from '../source.ts'

const readableIndex = (state: State) =>
  isReadable(state) ? state.appliedIndex : state.snapshots.isStateDropped === true

/** Emits when the node has applied more, begins or ceases to be readable, or drops its state. Errors with `NoState` at a witness. */
export const progressOf = (source: Source): Observable<void> =>
  sequence<void>(function* (output) {
    const [{ core }, pace] = [source, new Pace(source)]
    let index = readableIndex(core.state)
    while (!isStateless(core.state)) {
      yield* pace.until((state) => readableIndex(state) !== index || isStateless(state))
      index = readableIndex(core.state)
      output.next()
    }
    throw new NoState(leaderOf(core.state))
  }, source.core.inContext).pipe(whileRunning(source))

/** Gives a queue the view that follows `last`, or `undefined` if there is none yet. */
export type NextView = (last: View | undefined) => View | undefined

/** A query reads the machine as it is. So its result includes the entry at the index, and perhaps later ones. */
export const presentViews =
  ({ core, driver }: Source): NextView =>
  () => ({ index: core.state.appliedIndex, state: driver.reducer?.view().state })

/** The machine can be ahead of the node. A selector gets such a state once the node has reported its entry, or ends. */
export function reportedViews(source: Source): NextView {
  const { core, driver } = source
  let held: View | undefined
  return (last) => {
    const [present, { appliedIndex }] = [driver.reducer!.view(), core.state]
    if (held !== undefined && isRepairedAfter(source, held.index)) held = undefined
    const next = [present, held].find(
      (view) => view && (view.index <= appliedIndex || core.isStopped),
    )
    if (next !== undefined) held = undefined
    else if (appliedIndex !== last?.index) held ??= present
    return next
  }
}
