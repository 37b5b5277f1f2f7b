import type { Index, Millis } from '../../lib/protocol/types.ts'

/** Milliseconds between two marks. The age of an entry is that exact. */
const SPACING: Millis = 100

/** Beyond this many marks, every second one goes. */
const MAX_MARKS = 1_000

/** Remembers roughly when the log grew, to say how old an entry is. */
export class LogAges {
  /** The entries after `index` came at `at` or later. */
  #marks: { readonly at: Millis; readonly index: Index }[] = []
  #lastIndex: Index | undefined

  onLastIndex(lastIndex: Index, at: Millis): void {
    const previous = this.#lastIndex
    if (lastIndex === previous) return
    this.#lastIndex = lastIndex
    const last = this.#marks.at(-1)
    if (previous !== undefined && lastIndex < previous) {
      this.#marks = this.#marks.filter(({ index }) => index <= lastIndex)
    } else if (last === undefined || at - last.at >= SPACING) {
      this.#marks.push({ at, index: previous ?? lastIndex })
      if (this.#marks.length > MAX_MARKS) this.#marks = this.#marks.filter((_, i) => i % 2 === 0)
    }
  }

  /** The age of the first entry after `index`; 0 if there is none. */
  ageAfter(index: Index, now: Millis): Millis {
    if (this.#lastIndex === undefined || index >= this.#lastIndex) return 0
    const mark = this.#marks.findLast((each) => each.index <= index) ?? this.#marks[0]
    return mark === undefined ? 0 : Math.max(0, now - mark.at)
  }
}
