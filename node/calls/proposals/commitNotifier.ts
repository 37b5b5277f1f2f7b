import { termAt } from '../../../lib/protocol/log.ts'
import type { State } from '../../../lib/protocol/state.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import type { SubmitObserver } from '../../../lib/types/node.ts'
import { notifyCommit } from './notifyObservers.ts'

/** Commands that entered the log together, with an observer for each. */
export interface LoggedBatch<R> {
  readonly term: Term
  readonly index: Index
  readonly observers: readonly SubmitObserver<R>[]
  /** The first index without a result. */
  nextResult: Index
  /** The first index whose observer has not heard of the commit; `Infinity` if no observer asks for it. */
  nextCommit: Index
}

/** Notifies observers that their command is committed, before it is applied. */
export class CommitNotifier<R> {
  #batches: LoggedBatch<R>[] = []

  add(batch: LoggedBatch<R>): void {
    this.#batches.push(batch)
  }

  /** Notifies the observers of everything that is committed in `state`. */
  notify(state: Pick<State, 'log' | 'commitIndex'>): void {
    const batches = this.#batches
    if (batches.length === 0) return
    const newestTerm = batches.at(-1)!.term
    // Within a term the indexes rise from batch to batch, so the search ends at the first uncommitted one.
    const isUncommitted = ({ term, nextCommit }: LoggedBatch<R>): boolean =>
      nextCommit > state.commitIndex && term === newestTerm
    const end = batches.findIndex(isUncommitted)
    if (end === 0) return
    const committed = end < 0 ? batches : batches.slice(0, end)
    this.#batches = end < 0 ? [] : batches.slice(end)
    this.#batches.unshift(...committed.filter((batch) => !notifyBatch(batch, state)))
  }

  clear(): void {
    this.#batches = []
  }
}

/** Notifies the observers of a batch, as far as it is committed. Returns whether the batch is done. */
function notifyBatch<R>(
  batch: LoggedBatch<R>,
  { log, commitIndex }: Pick<State, 'log' | 'commitIndex'>,
): boolean {
  const { index, term, observers } = batch
  const end = index + observers.length - 1
  const last = Math.min(commitIndex, end)
  if (last < batch.nextCommit) return batch.nextResult > end
  // The same index and term is the same entry (§5.3). Otherwise another leader's entry replaced the command,
  // and the observer hears of that when the entry is applied.
  if (termAt(log, last) !== term) return true
  notifyCommits(batch, batch.nextResult, last)
  return last === end
}

/** Notifies the observers of the indexes from `first` to `last` that have not heard of the commit. */
export function notifyCommits<R>(batch: LoggedBatch<R>, first: Index, last: Index): void {
  const { index, term, observers } = batch
  const from = Math.max(batch.nextCommit, first)
  batch.nextCommit = last + 1
  for (let at = from; at <= last; at++) notifyCommit(observers[at - index]!, at, term)
}
