import type { Observable, OperatorFunction } from 'rxjs'

/** The method of a stream that wants to learn whether its subscriber takes errors: see node/streams/orUnwatched.ts. */
export const PIPE_UNWATCHED = /* @__PURE__ */ Symbol.for('rxraft.pipeUnwatched')

interface Unwatched<T> {
  readonly [PIPE_UNWATCHED]?: <U>(operator: OperatorFunction<T, U>) => Observable<U>
}

/** Like `pipe`, for an operator that handles no errors: the source still learns whether its subscriber takes them. */
export const pipeUnwatched = <T, U>(
  source$: Observable<T> & Unwatched<T>,
  operator: OperatorFunction<T, U>,
): Observable<U> => source$[PIPE_UNWATCHED]?.(operator) ?? operator(source$)
