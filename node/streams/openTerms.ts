import type { Batch } from '../../lib/protocol/batch.ts'
import { markIn, mayListTerms } from '../../lib/protocol/entries/marks.ts'
import { scan } from '../../lib/protocol/log.ts'
import type { Index, Term } from '../../lib/protocol/types.ts'
import type { Source } from './source.ts'

/** Where the log is compacted, so many terms up to its base count as open. */
const UNKNOWN_TERMS = 3

/**
 * The terms from a consumer's position on whose leader may have died in its handler. A term is open from its first
 * entry and from each `begins`, until a `survived` names it. Only the log is read, so no replicated state depends on this.
 */
export class OpenTerms {
  readonly #open: Set<Term>
  #lastIndex: Index
  #lastTerm: Term = 0

  constructor(
    private readonly source: Source,
    private readonly name: string,
  ) {
    const { positions, attempts } = source.driver.facts().consumers
    this.#open = new Set(attempts.get(name)?.terms)
    this.#lastIndex = positions.get(name) ?? 0
  }

  /** As of the last applied entry. */
  get current(): ReadonlySet<Term> {
    const { log, appliedIndex } = this.source.dispatcher.state
    if (appliedIndex <= this.#lastIndex) return this.#open
    if (this.#lastIndex < log.base.index)
      for (let back = UNKNOWN_TERMS - 1; back >= 0; back--) this.#enter(log.base.term - back)
    for (const batch of scan(log, this.#lastIndex + 1, appliedIndex)) this.#pass(batch)
    this.#lastIndex = appliedIndex
    return this.#open
  }

  #enter(term: Term): void {
    if (term > this.#lastTerm) this.#open.add((this.#lastTerm = term))
  }

  #pass(batch: Batch): void {
    this.#enter(batch.term)
    // A backlog can have 100,000 positions of other consumers, and decoding them would block the leader.
    if (this.#open.has(batch.term) && !mayListTerms(batch)) return
    const mark = markIn(batch)
    if (mark === undefined || !('consumer' in mark) || mark.consumer !== this.name) return
    if ('begins' in mark) this.#open.add(batch.term)
    if ('survived' in mark) for (const term of mark.survived) this.#open.delete(term)
  }
}
