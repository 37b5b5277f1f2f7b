import { throwError, type Observable } from 'rxjs'
import { fix, QUERY } from '../../../lib/codec/request.ts'

/** Gives `ask` the query as it is at the call. As on a client, the result errors if the query is refused. */
export function withFixed<Q, T>(query: Q, ask: (fixed: Q) => Observable<T>): Observable<T> {
  let fixed: Q
  try {
    fixed = fix(query, QUERY)
  } catch (error) {
    return throwError(() => error)
  }
  return ask(fixed)
}

/** The same for the options of `follow`. Throws `NotReplicable`. */
export const withFixedOption = <O extends object>(options: O): O =>
  'query' in options ? { ...options, query: fix(options.query, QUERY) } : options
