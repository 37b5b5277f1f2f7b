import { lastIndexOf } from '../../../lib/protocol/batch.ts'
import { Overtaken, Superseded, Unanswered } from '../../../lib/protocol/errors.ts'
import type { State } from '../../../lib/protocol/state.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Index, Term } from '../../../lib/protocol/types.ts'
import type { SubmitObserver } from '../../../lib/types/node.ts'
import { callSafely } from '../../../lib/support/report.ts'
import { CommitNotifier, notifyCommits, type LoggedBatch } from './commitNotifier.ts'
import { entryResultsOf, lacksResults, notifyFailure, notifyResult } from './notifyObservers.ts'

/**
 * Commands in the leader's log, until this server has applied them or knows that they are lost. Results find their
 * observer by index and term: an entry of another leader at that index means that the command was superseded.
 */
export class LoggedProposals<R> {
  /** Takes the place of results, while this server differs. */
  diverged: Error | undefined
  readonly #batches: LoggedBatch<R>[] = []
  readonly #commits = new CommitNotifier<R>()
  /** The results of all entries up to here have been reported, or are lost. */
  #settledIndex: Index = 0

  get isEmpty(): boolean {
    return this.#batches.length === 0
  }

  /** Adds commands that are in the log from `index` on. */
  add(index: Index, term: Term, observers: readonly SubmitObserver<R>[]): void {
    // A leader's answer can arrive after this server has applied some of the commands: their results are lost.
    const lost = Math.min(Math.max(0, this.#settledIndex + 1 - index), observers.length)
    const nextResult = index + lost
    const batch = { index, term, observers, nextResult, nextCommit: Infinity }
    if (lost < observers.length) this.#batches.push(batch)
    let hasCommitObserver = false
    for (let i = 0; i < observers.length; i++) {
      const observer = observers[i]!
      if (observer.queued !== undefined) callSafely(() => observer.queued?.(index + i, term))
      if (observer.committed !== undefined) hasCommitObserver = true
      if (i < lost) notifyFailure(observer, new Unanswered())
    }
    if (!hasCommitObserver || lost === observers.length) return
    batch.nextCommit = nextResult
    this.#commits.add(batch)
  }

  /** Notifies observers of commits. Call it after each step, before `onApplied`. */
  notifyCommitted(state: Pick<State, 'log' | 'commitIndex'>): void {
    this.#commits.notify(state)
  }

  onApplied(applied: AppliedBatch): void {
    const { batch } = applied
    const last = lastIndexOf(batch)
    this.#settledIndex = Math.max(this.#settledIndex, last)
    if (this.#batches.length === 0) return
    if (lacksResults(applied)) this.onSnapshotRestored(last)
    const results = entryResultsOf(applied)
    for (let head = this.#batches[0]; head !== undefined; head = this.#batches[0]) {
      // Terms never fall along the log. So an applied entry of a later term proves that commands of an earlier term are
      // lost, and an entry of an earlier term at the index of a command replaced it and everything after it (§5.3).
      if (head.term >= batch.term && head.nextResult > last) return
      const isLost = head.term !== batch.term
      const end = head.index + head.observers.length
      const from = head.nextResult
      head.nextResult = isLost ? end : Math.min(last + 1, end)
      // An observer may propose again or stop the node, so update the queue first.
      if (head.nextResult === end) this.#batches.shift()
      if (!isLost && head.nextCommit < head.nextResult) {
        notifyCommits(head, from, head.nextResult - 1)
      }
      for (let index = from; index < head.nextResult; index++) {
        const observer = head.observers[index - head.index]!
        if (isLost) notifyFailure(observer, new Superseded(index))
        else notifyResult(observer, results[index - batch.index], index)
      }
    }
  }

  /**
   * A restored snapshot covers the log up to `index`. It does not say what happened to the commands there. The `term` of its
   * last entry proves that later commands of an earlier term are lost (§5.3).
   */
  onSnapshotRestored(index: Index, term: Term = 0): void {
    this.#settledIndex = Math.max(this.#settledIndex, index)
    // Look at all batches: those of several terms are not in the order of their indexes.
    for (const batch of this.#batches.splice(0)) {
      const from = batch.nextResult
      const end = batch.index + batch.observers.length
      batch.nextResult = batch.term < term ? end : Math.max(from, Math.min(index + 1, end))
      if (batch.nextResult < end) this.#batches.push(batch)
      for (let i = from; i < batch.nextResult; i++) {
        const error = i > index ? new Superseded(i) : (this.diverged ?? new Overtaken(i))
        notifyFailure(batch.observers[i - batch.index]!, error)
      }
    }
  }

  /** Removes all commands, and returns the observers that still wait for a result. */
  clear(): readonly SubmitObserver<R>[] {
    this.#commits.clear()
    return this.#batches
      .splice(0)
      .flatMap(({ index, nextResult, observers }) => observers.slice(nextResult - index))
  }
}
