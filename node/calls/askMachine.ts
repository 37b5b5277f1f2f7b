import { concatMap, defer, filter, Observable, take, throwIfEmpty, type SchedulerLike } from 'rxjs'
import { Stopped } from '../../lib/protocol/errors.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { NodeTools } from '../../lib/types/toolTypes.ts'
import type { MachineDriver } from '../machines/driver.ts'
import { failUnlessStarted, type StartState } from './failUnlessStarted.ts'

/** Creates `node.tools.askMachine`. */
export function createAskMachine(
  dispatcher: StartState & {
    readonly steps$: Observable<unknown>
    readonly state$: Observable<State>
  },
  driver: Pick<MachineDriver<unknown, unknown>, 'query' | 'released' | 'reducer'>,
  turnScheduler: SchedulerLike,
): NodeTools['askMachine'] {
  const steps$ = new Observable((subscriber) => {
    failUnlessStarted(dispatcher, turnScheduler, (error) => subscriber.error(error))
    return dispatcher.steps$.subscribe(subscriber)
  })
  const started$ = steps$.pipe(
    take(1),
    throwIfEmpty(() => new Stopped('none')),
  )
  const restored$ = dispatcher.state$.pipe(
    filter(({ snapshots }) => snapshots.isStateDropped !== true),
    take(1),
    throwIfEmpty(() => new Stopped('none')),
  )
  const hasDatabase = driver.released !== undefined
  return (query) => {
    const answer$ = new Observable((subscriber) => driver.query(query, subscriber))
    return defer(() => {
      if (driver.reducer?.isDropped()) return restored$.pipe(concatMap(() => answer$))
      return hasDatabase && !dispatcher.isStarted
        ? started$.pipe(concatMap(() => answer$))
        : answer$
    })
  }
}
