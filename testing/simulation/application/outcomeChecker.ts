import type { AppliedBatch } from '../../../lib/events.ts'
import type { Step } from '../../../lib/turn.ts'
import type { Index, NodeId } from '../../../lib/types.ts'
import type { Applied } from '../../../operators/types/node.ts'
import { entryResultsOf } from '../../../operators/node/proposals/notifyObservers.ts'
import type { ApplicationServer } from './applicationServer.ts'
import type { Ledger, LedgerCommand } from './releases.ts'

export type Violate = (checker: string, message: string) => void

/** What one server has done, over all its incarnations. */
class Past {
  /** The log at the last start, less the entries that were replaced. */
  lastLoaded: Index = 0
  /** Failures outside of a replay. */
  readonly failed = new Set<Index>()
  /** Those of them that the application could see. */
  readonly reported = new Set<Index>()
  differs = false

  /** The failures among the results of new entries, which may be retries of old ones. */
  newFailures(applied: AppliedBatch): readonly Index[] {
    return entryResultsOf(applied).flatMap((result, i) =>
      result?.ok === false && applied.batch.index + i > this.lastLoaded ? [result.index] : [],
    )
  }
}

/** Checks each step against what the machines really did. */
export class OutcomeChecker {
  readonly #pasts = new Map<NodeId, Past>()
  readonly #decisions = new Map<Index, boolean>()
  /** The first command that has both failed and succeeded. */
  #firstSplit: Index = Infinity

  constructor(private readonly violate: Violate) {}

  observe(server: ApplicationServer, { events, state, save, applied }: Step): void {
    const past = this.#pasts.get(server.id) ?? new Past()
    this.#pasts.set(server.id, past)
    for (const event of events) {
      if (event.type === 'restored') past.lastLoaded = state.log.lastIndex
      if (event.type === 'applied')
        for (const batch of event.batches) this.#onApplied(server, past, batch)
    }
    past.lastLoaded = Math.min(past.lastLoaded, (save?.batches[0]?.index ?? Infinity) - 1)
    for (const index of applied.flatMap((batch) => past.newFailures(batch)))
      past.reported.add(index)
    const { difference } = state.comparison
    if (past.differs && difference && applied.some(({ results }) => results.length > 0)) {
      this.violate('no results while differing', `${server.id} gave results`)
    }
    past.differs = difference !== undefined
    if (difference !== undefined && difference.index < this.#firstSplit) {
      this.violate(
        'no false alarm',
        `${server.id} names entry ${difference.index}, up to which all servers did the same`,
      )
    }
  }

  /** Call it whenever the code of any server decides on a command. */
  onDecided(index: Index, ok: boolean): void {
    if (this.#decisions.get(index) === !ok) this.#firstSplit = Math.min(this.#firstSplit, index)
    this.#decisions.set(index, ok)
  }

  #onApplied({ id, release }: ApplicationServer, past: Past, applied: AppliedBatch): void {
    for (const { index, ok, command } of applied.results as readonly Applied<
      LedgerCommand,
      Index
    >[]) {
      if (ok && past.reported.has(index)) {
        this.violate(
          'failed stays failed',
          `${id} reported that entry ${index} failed, and applied it later`,
        )
      }
      if (!ok && release.accepts.includes(command) && !past.failed.has(index)) {
        this.violate(
          'a replay undoes nothing',
          `${id} refuses entry ${index}, which failed only in a replay`,
        )
      }
    }
    for (const index of past.newFailures(applied)) past.failed.add(index)
  }
}

/** The first entry that only one of two ledgers has. */
const firstDifference = (one: Ledger, other: Ledger): Index =>
  Math.min(...[...one, ...other].filter((index) => one.includes(index) !== other.includes(index)))

/** The entry that a server must name, from the true states of a quiet cluster. `undefined` if it has a majority. */
export function expectedDifference(own: Ledger, voters: readonly Ledger[]): Index | undefined {
  const ends = voters.map((other) => firstDifference(own, other)).sort((a, b) => b - a)
  const index = ends[Math.floor(voters.length / 2)]!
  return index === Infinity ? undefined : index
}
