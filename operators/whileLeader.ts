import {
  distinctUntilChanged,
  EMPTY,
  endWith,
  map,
  switchMap,
  type ObservableInput,
  type OperatorFunction,
} from 'rxjs'
import type { RoleStatus } from './types/node.ts'
import type { Term } from '../lib/types.ts'

/**
 * Runs `work` while this server leads, for a service that must run once in the cluster.
 *
 * `work` gets the term as a fencing token. It only grows, so the systems that `work` writes to can refuse an older one.
 * They must: another leader may begin its work a moment before this one is unsubscribed.
 * To act on each commit, use `node.consume`: work that this operator ends is not continued by the next leader.
 *
 * ```
 * role$                 f---l--------f---l----|
 * work                      -a--b--c     -a--b--c
 * whileLeader(work)     -----a--b--c------a--b|
 * ```
 *
 * Completes with the roles. Errors if the roles or the work do; `retry()` begins again.
 */
export function whileLeader<T>(
  work: (term: Term) => ObservableInput<T>,
): OperatorFunction<RoleStatus, T> {
  return (roles) =>
    roles.pipe(
      map(({ role, term }) => (role === 'leader' ? term : undefined)),
      // Without this, `switchMap` would let the work finish after the last role.
      endWith(undefined),
      distinctUntilChanged(),
      switchMap((term) => (term === undefined ? EMPTY : work(term))),
    )
}
