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
    const [{ dispatcher }, pace] = [source, new Pace(source)]
    let index = readableIndex(dispatcher.state)
    while (!isStateless(dispatcher.state)) {
      yield* pace.until((state) => readableIndex(state) !== index || isStateless(state))
      index = readableIndex(dispatcher.state)
      output.next()
    }
    throw new NoState(leaderOf(dispatcher.state))
  }, source.dispatcher.inContext).pipe(whileRunning(source))

/** Gives a queue the view that follows `last`, or `undefined` if there is none yet. */
export type NextView = (last: View | undefined) => View | undefined

/** A query reads the machine as it is. So its result includes the entry at the index, and perhaps later ones. */
export const presentViews =
  ({ dispatcher, driver }: Source): NextView =>
  () => ({ index: dispatcher.state.appliedIndex, state: driver.reducer?.view().state })

/** The machine can be ahead of the node. A selector gets such a state once the node has reported its entry, or ends. */
export function reportedViews(source: Source): NextView {
  const { dispatcher, driver } = source
  let held: View | undefined
  return (last) => {
    const [present, { appliedIndex }] = [driver.reducer!.view(), dispatcher.state]
    if (held !== undefined && isRepairedAfter(source, held.index)) held = undefined
    const next = [present, held].find(
      (view) => view && (view.index <= appliedIndex || dispatcher.isStopped),
    )
    if (next !== undefined) held = undefined
    else if (appliedIndex !== last?.index) held ??= present
    return next
  }
}
