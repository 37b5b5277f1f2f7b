import {
  concat,
  defer,
  EMPTY,
  mergeMap,
  observeOn,
  of,
  queueScheduler,
  type Observable,
  type OperatorFunction,
} from 'rxjs'
import type { Notice } from 'rxraft'
import type { Saved } from './rules/profile.ts'
import type { ReplicaState } from './rules/state.ts'

/** Completes when the value is on disk. Emits the notices of a wait for that. */
export type Save = (saved: Saved) => Observable<Notice>

/** Emits each state once it is saved. Of the states during a save, only the last one follows. */
export const persist =
  (save: Save): OperatorFunction<ReplicaState, ReplicaState | Notice> =>
  (states$): Observable<ReplicaState | Notice> =>
    defer(() => {
      let onDisk: Saved | undefined
      let held: ReplicaState | undefined
      const release = (saved: Saved | undefined): Observable<ReplicaState | Notice> => {
        const state = held!
        onDisk = saved
        if (state.saved === onDisk) {
          held = undefined
          return of(state)
        }
        // In the queue, the result of an effect waits until all have seen the state.
        const saving$ = save(state.saved).pipe(observeOn(queueScheduler))
        return concat(
          saving$,
          defer(() => release(state.saved)),
        )
      }
      return states$.pipe(
        mergeMap((state) => {
          const before = held
          held = before === undefined ? state : withProbes(state, before.due)
          return before === undefined ? release(onDisk) : EMPTY
        }),
      )
    })

/** The rules count the probes of a skipped state as open, and would never plan them again. */
const withProbes = (state: ReplicaState, addresses: readonly string[]): ReplicaState => ({
  ...state,
  due: [...new Set([...addresses, ...state.due])],
})
