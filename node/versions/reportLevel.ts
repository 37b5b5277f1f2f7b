import { ignoreElements, tap, type OperatorFunction } from 'rxjs'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Levelled } from '../../lib/types/adapterTypes.ts'

/** Tells the storage the level that this server has applied, because only the machine's side reads it from a snapshot. */
export const reportLevel =
  (storage: Levelled, level: () => number): OperatorFunction<Step, never> =>
  (steps) =>
    steps.pipe(
      tap(() => storage.onLevel?.(level())),
      ignoreElements(),
    )
