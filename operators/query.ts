import { guarded, innerOf, timingOf } from '../lib/boundary/operatorRows.ts'
import { codeOf } from '../lib/protocol/errors/raftError.ts'
import { drainOf, type DrainSource } from './drainSource.ts'
import type { QueryOptions, RaftNode } from '../lib/types/node.ts'
import { inOrder, type InOrderOptions, type InputOperator, type Slot } from './inOrder.ts'
import { retryOn } from './retryOn.ts'
import { checkNames, optionsFor } from '../lib/options/names.ts'

/**
 * Asks the state machine each value, and emits the results in the same order. Queries of one turn share a round of
 * heartbeats. Queries wait while the node is overloaded.
 *
 * ```
 * source                 -(ab)---c---|
 * query(node)            ---(AB)---C-|     one round trip each
 * ```
 *
 * Completes when the source has completed and every result is out. Errors with `NotLeader`, `NotCaughtUp` or `Timeout`
 * if the node cannot confirm in time that its state is fresh enough, with `Overloaded` if more than `buffer` values
 * wait, with `NoState` at a witness, with `Stopped`, and with errors of the source and the state machine. An error
 * comes after the results of all earlier values.
 */
export function query<Q, A>(
  node: Pick<RaftNode<never, never, Q, A>, 'query'> & DrainSource,
  options: InOrderOptions & QueryOptions = {},
  ...surplus: []
): InputOperator<Q, A> {
  checkNames('query', options)
  const queryOptions = optionsFor('node.query', options)
  const operator = inOrder<Q, A>((scope) => {
    const begin = (slot: Slot<Q, A>): void => {
      const subscription = innerOf(node, 'query')(slot.value, queryOptions).subscribe({
        next: (answer) => slot.applied(answer),
        error: (error: unknown) => slot.failed(error),
      })
      scope.add(subscription)
    }
    const drain = retryOn(drainOf(node), begin, scope)
    const recover = (slot: Slot<Q, A>, error: unknown): boolean => {
      if (codeOf(error) !== 'overloaded') return false
      drain.park(slot)
      return true
    }
    const { scheduler, timeout } = timingOf(node, 'query')
    return { begin, recover, scheduler, timeout: options.timeout ?? timeout }
  }, options)
  return (queries) => guarded('query', [node, options, ...surplus], operator(queries))
}
