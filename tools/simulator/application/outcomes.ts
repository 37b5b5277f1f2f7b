import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index, NodeId } from '../../../lib/protocol/types.ts'
import { entryResultsOf } from '../../../node/calls/proposals/notifyObservers.ts'
import type { Applied } from '../../../lib/types/node.ts'
import { commandsIn, type Command } from './books.ts'
import type { Stage } from './stage.ts'

/** What one server has done, over all its incarnations. */
class Past {
  /** The log at the last start, less the entries that were replaced. */
  lastLoaded: Index = 0
  /** Failures outside of a replay. */
  readonly failed = new Set<Index>()
  /** The failures that the application could see. */
  readonly reported = new Set<Index>()
  /** Failures in the transaction that a database holds during the check of its start. A crash drops it. */
  readonly held = new Set<Index>()
  isStarting = false
  /** The commands that have had an effect on the present state of a reducer. */
  successes: Index[] = []

  /** The failures among the results of new entries, which may be retries of old ones. */
  newFailures(applied: AppliedBatch): readonly Index[] {
    return entryResultsOf(applied).flatMap((result, i) =>
      typeof result === 'object' && !result.ok && applied.batch.index + i > this.lastLoaded
        ? [result.index]
        : [],
    )
  }
}

/** Checks that a restart changes no outcome for good, and knows which commands have succeeded on each server. */
export class Outcomes {
  readonly #pasts = new Map<NodeId, Past>()

  constructor(private readonly stage: Stage) {
    stage.started$.subscribe(({ id }) => (this.#pastOf(id).successes = []))
    stage.step$.subscribe(({ id, step }) => this.#onStep(id, step))
  }

  reportedFailure(id: NodeId, index: Index): void {
    this.#pastOf(id).reported.add(index)
  }

  /** A server without its database no longer knows what it has reported. */
  forget(id: NodeId): void {
    this.#pastOf(id).reported.clear()
  }

  /** The first entry at which the outcomes of a quiet server have no majority of the voters. */
  firstOutvoted(id: NodeId, voters: readonly NodeId[]): Index | undefined {
    const own = this.#successesOf(id)
    const ends = voters.map((voter) => firstDifference(own, this.#successesOf(voter)))
    const index = ends.sort((a, b) => b - a)[Math.floor(voters.length / 2)]!
    return index === Infinity ? undefined : index
  }

  #successesOf(id: NodeId): ReadonlySet<Index> {
    const books = this.stage.application.inDatabase(id)
    return new Set(books ? commandsIn(books) : this.#pastOf(id).successes)
  }

  #pastOf(id: NodeId): Past {
    if (!this.#pasts.has(id)) this.#pasts.set(id, new Past())
    return this.#pasts.get(id)!
  }

  #onStep(id: NodeId, { events, state, save, applied }: Step): void {
    const past = this.#pastOf(id)
    for (const event of events) {
      if (event.type === 'restored') past.lastLoaded = state.log.lastIndex
      if (event.type === 'pieceRestored' && event.isLast)
        past.successes = commandsIn(this.stage.application.restored(id))
      if (event.type === 'applied') for (const batch of event.batches) this.#onApplied(id, batch)
    }
    past.isStarting = state.comparison.replay.start !== undefined
    past.lastLoaded = Math.min(past.lastLoaded, (save?.batches[0]?.index ?? Infinity) - 1)
    for (const index of applied.flatMap((batch) => past.newFailures(batch)))
      past.reported.add(index)
  }

  #onApplied(id: NodeId, batch: AppliedBatch): void {
    const { stage } = this
    const past = this.#pastOf(id)
    for (const { index, ok } of batch.results as readonly Applied<Command, string>[]) {
      if (ok) past.successes.push(index)
      stage.demand(
        !ok || !past.reported.has(index) || past.held.has(index),
        'failed stays failed',
        () => `${id} reported that entry ${index} failed, and applied it later`,
      )
      if (ok || past.failed.has(index)) continue
      stage.demand(
        stage.model.commitAt(index)?.word === undefined || stage.application.hasThrown(id, index),
        'a replay undoes nothing',
        () => `${id} refuses entry ${index}, which failed only in a replay`,
      )
    }
    for (const index of past.newFailures(batch)) {
      past.failed.add(index)
      if (past.isStarting && stage.application.holdsTransactions) past.held.add(index)
    }
  }
}

const firstDifference = (one: ReadonlySet<Index>, other: ReadonlySet<Index>): Index =>
  Math.min(...[...one, ...other].filter((index) => one.has(index) !== other.has(index)))
