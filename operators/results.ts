// The types of what `propose` and `query` emit.
import type { Observable, ObservableInput } from 'rxjs'
import type { Outcome } from '../lib/protocol/errors.ts'
import type { Call, ResultFor } from '../lib/types/calls.ts'

/** What `propose` and `query` emit for each value with `outcomes: true`. */
export type ValueOutcome<T, R> =
  | { readonly value: T; readonly ok: true; readonly result: R }
  | {
      readonly value: T
      readonly ok: false
      /** An error of rxraft has a `code`. */
      readonly error: Error & { readonly code?: string }
      /** `unknown` if the command may have taken effect, or may yet. */
      readonly outcome: Outcome
    }

export interface WithOutcomes {
  /** Emits a {@link ValueOutcome} for each value, so that one that fails does not end the stream. Default: `false`. */
  readonly outcomes: true
}

export interface WithResults {
  readonly outcomes?: false
}

/** A value whose `type` is a union fits no single call, and may have any result. */
type ResultOf<C extends Call, G> = G extends unknown
  ? [ResultFor<C, G>] extends [never]
    ? C['result']
    : Extract<ResultFor<C, G>, C['result']>
  : never

/** Turns commands or queries of a defined machine into their own results. `Piped` is what a `pipe` gives it. */
export interface ResultOperator<C extends Call, Piped extends C['input'] = C['input']> {
  <G extends C['input']>(
    source: ObservableInput<G> & ObservableInput<C['input']>,
  ): Observable<ResultOf<C, G>>
  // `pipe` reads only this signature. A generic one would give the literals of an earlier `map` no types.
  (source: ObservableInput<Piped>): Observable<ResultOf<C, Piped>>
}

/** Turns commands or queries of a defined machine into their outcomes. */
export type OutcomeOperator<C extends Call> = <G extends C['input'] = C['input']>(
  source: ObservableInput<G>,
) => Observable<G extends unknown ? ValueOutcome<G, ResultOf<C, G>> : never>
