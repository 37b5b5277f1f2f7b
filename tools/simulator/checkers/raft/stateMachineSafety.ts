import type { AppliedBatch } from '../../../../lib/protocol/events.ts'
import type { Index, NodeId, Term } from '../../../../lib/protocol/types.ts'
import { isSameHash, visitBatch } from '../support/entries.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory } from '../observation.ts'

/** An applied entry and its result. */
interface Applied {
  readonly term: Term
  readonly print: number
  readonly result: string
  readonly by: NodeId
}

interface Progress {
  /** Index of the last applied entry. */
  last: Index
  /** Index of the last restored snapshot. */
  restored: Index
}

/**
 * If a server applied an entry at an index, no server ever applies another one there (§5.4.3, State Machine
 * Safety).
 *
 * Each incarnation applies all entries once and in order, from the first one or from a snapshot on. An entry
 * has the same result on all servers.
 */
export const stateMachineSafety: CheckerFactory = (violate) => {
  const outcomes = new Results(violate)
  const memories = new PerIncarnation<Progress>(() => ({ last: 0, restored: 0 }))

  const take = (by: NodeId, progress: Progress, applied: AppliedBatch): void => {
    const { batch } = applied
    const last = batch.index + batch.count - 1
    if (last <= progress.restored) {
      // These entries waited to be applied when a snapshot replaced them. They were applied before it, or are
      // skipped.
      if (applied.results.length > 0) outcomes.compare(by, applied)
      return
    }
    if (batch.index !== progress.last + 1) {
      violate(`${by} applied entry ${batch.index} after entry ${progress.last}`)
    }
    outcomes.compare(by, applied)
    progress.last = last
  }

  const restore = (by: NodeId, progress: Progress, index: Index): void => {
    if (index < progress.last)
      violate(`${by} restored snapshot ${index} after it had applied entry ${progress.last}`)
    progress.last = progress.restored = index
  }

  return {
    name: 'state machine safety',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const { applied, restore: piece } = seen.step
      if (applied.length === 0 && piece === undefined) return
      const progress = memories.of(seen.id, seen.life)
      for (const batch of applied) take(seen.id, progress, batch)
      if (piece?.isLast === true) restore(seen.id, progress, piece.mark.index)
    },
  }
}

/** Compares each entry and its result with those of the first server that applied it. */
class Results {
  readonly #known: Applied[] = []

  constructor(private readonly violate: (message: string) => void) {}

  compare(by: NodeId, { batch, results }: AppliedBatch): void {
    const expected = batch.kind === 'command' || batch.kind === 'request' ? batch.count : 0
    // A request that was applied before has no result the second time.
    const isFewer = batch.kind === 'request' && results.length < expected
    if (results.length !== expected && !isFewer) {
      const what = `${expected} commands from entry ${batch.index} on`
      this.violate(`${by} has ${results.length} results for ${what}`)
    }
    const all = new Map(
      results.map((result) => [(result as { readonly index: Index }).index, result]),
    )
    visitBatch(batch, batch.index, Infinity, (index, term, print) => {
      const result = formatResult(all.get(index))
      this.#compare(index, { term, print, result, by })
    })
  }

  #compare(index: Index, now: Applied): void {
    const known = (this.#known[index] ??= now)
    if (known.term !== now.term || !isSameHash(known.print, now.print)) {
      this.violate(
        `${known.by} applied ${index}@${known.term}, ${now.by} applied ` +
          (known.term === now.term ? 'other bytes there' : `${index}@${now.term}`),
      )
    } else if (Number.isNaN(known.print) || Number.isNaN(now.print)) {
      // A witness has no results.
      if (Number.isNaN(known.print)) this.#known[index] = now
    } else if (known.result !== now.result) {
      this.violate(
        `entry ${index} returned ${known.result} on ${known.by}, but ${now.result} on ${now.by}`,
      )
    }
  }
}

/** Formats a result. Errors are compared by their text. */
function formatResult(outcome: unknown): string {
  if (typeof outcome !== 'object' || outcome === null) return 'nothing'
  if ('error' in outcome) return `the error ${String(outcome.error)}`
  return 'result' in outcome ? (JSON.stringify(outcome.result) ?? 'nothing') : 'nothing'
}
