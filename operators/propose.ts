import { filter } from 'rxjs'
import { boundaryOf } from '../lib/boundary/boundary.ts'
import { guarded, innerOf, timingOf } from '../lib/boundary/operatorRows.ts'
import type { NotLeader } from '../lib/protocol/errors.ts'
import { codeOf } from '../lib/protocol/errors/raftError.ts'
import { drainOf, type DrainSource } from './drainSource.ts'
import type { RaftNode } from '../lib/types/node.ts'
import { inOrder, type InOrderOptions, type InputOperator, type Slot } from './inOrder.ts'
import { retryOn } from './retryOn.ts'
import { checkNames } from '../lib/options/names.ts'

export interface ProposeStreamOptions extends InOrderOptions {
  /**
   * Whether commands are applied in the order of the values, each once. With `false`, a command that is proposed again,
   * such as after an election, may be applied after later ones, and an unknown outcome is an error. Default: `true`.
   */
  readonly ordered?: boolean
  /**
   * With `ordered`: a follower forwards the commands, in one order with those of `node.apply`. So the stream works on
   * every server but a witness, and goes on when the leader changes. Default: the node's option `forward`.
   */
  readonly forward?: boolean
}

/**
 * Proposes each value as a command, and emits the results. Commands are applied once, in the order of the values, even
 * if some are refused or lost on their way.
 *
 * Set `forward: true`, unless only the leader may propose.
 *
 * Commands wait while there is no leader and while the node is overloaded. At most `concurrency` (default 1,024) are in
 * flight. An iterable, synchronous or not, is read only that fast. Up to `buffer` (default 65,536) values of an
 * Observable may wait.
 *
 * ```
 * source                 -a-b----c---|
 * leader of node         l-----------
 * propose(node)          ---A-B----C-|     after a commit each
 * ```
 *
 * Completes when the source has completed and every result is out. Errors with `CommandFailed`, `CommandTooLarge`,
 * `InvalidCommand`, `NoSpace`, `Stopped`, and errors of the source. Also errors:
 *
 * - with `NotLeader` if another server leads and this node does not forward
 * - with `Overloaded` if more than `buffer` values wait
 * - with `SessionExpired` or `Overtaken` if no server knows any more whether a command was applied
 *
 * An error comes after the results of all earlier values, and waits up to the node's `proposeTimeout` for each. Its
 * outcome is `none` if no value after the last result takes effect. Otherwise it is `unknown`, and `error.unconfirmed`
 * says how many of the next values may. Unsubscribing does not remove commands from the log.
 */
export function propose<C, R>(
  node: Pick<RaftNode<C, R>, 'leader$' | 'submit'> & DrainSource,
  options: ProposeStreamOptions = {},
  ...surplus: []
): InputOperator<C, R> {
  const { ordered = true, forward = false } = options
  checkNames('propose', options)
  const leader$ = node.leader$.pipe(filter((leader) => leader !== undefined))
  const submitOptions = ordered ? { ordered, forward } : undefined
  const operator = inOrder<C, R>((scope) => {
    const submitTo = innerOf(node, 'submit')
    const submit = (slot: Slot<C, R>): void => submitTo(slot.value, slot, submitOptions)
    // A later value must not overtake those that wait for a drain.
    const begin = (slot: Slot<C, R>): void =>
      ordered && drain.hasWaiting() ? drain.park(slot) : submit(slot)
    const drain = retryOn(drainOf(node), begin, scope)
    const leaders = retryOn(leader$, submit, scope)
    const recover = (slot: Slot<C, R>, error: unknown): boolean => {
      switch (codeOf(error)) {
        case 'superseded':
          slot.attempt(submit)
          return true
        case 'overloaded':
          drain.park(slot)
          return true
        case 'not-leader':
          if ((error as NotLeader).leader !== undefined) return false
          leaders.park(slot)
          return true
        default:
          return false
      }
    }
    const hold = boundaryOf(node)?.timing.hold
    return { begin, recover, hasEffects: true, hold, ...timingOf(node, 'propose') }
  }, options)
  return (commands) => guarded('propose', [node, options, ...surplus], operator(commands))
}
