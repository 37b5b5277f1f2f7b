import {
  distinctUntilChanged,
  EMPTY,
  endWith,
  map,
  switchMap,
  type ObservableInput,
  type OperatorFunction,
} from 'rxjs'
import { backlogApplied } from './node/leaderBacklog.ts'
import type { RoleStatus } from './types/node.ts'
import type { Term } from '../lib/types.ts'

/**
 * Runs `work` while this server leads, for a service that must run once in the cluster.
 *
 * On the values of `node.role$`, `work` begins once this server has applied every command that earlier leaders have
 * acknowledged. Copies of those values, and those of `status$`, begin it at the election.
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
      map((status) => (status.role === 'leader' ? status : undefined)),
      // Without this, `switchMap` would let the work finish after the last role.
      endWith(undefined),
      distinctUntilChanged((a, b) => a?.term === b?.term),
      switchMap((status) =>
        status === undefined
          ? EMPTY
          : backlogApplied(status).pipe(switchMap(() => work(status.term))),
      ),
    )
}
