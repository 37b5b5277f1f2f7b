import type { FrameHeader } from './walFrames.ts'

/** The pages of the main file that one WAL writes anew or cuts off. */
export class ReplacedPages {
  readonly #lastFrames = new Map<number, number>()

  /** `size` is the number of pages before the first frame. */
  constructor(private size: number) {}

  /** The last frame that replaces a page, or -1. */
  lastFrameOf(page: number): number {
    return this.#lastFrames.get(page) ?? -1
  }

  /** Yields each page that the frame `at` replaces, and notes it after that. */
  *add(at: number, { page, pages }: FrameHeader): Generator<number, void> {
    yield page
    this.#lastFrames.set(page, at)
    this.size = Math.max(this.size, page + 1, pages)
    while (pages > 0 && this.size > pages) {
      yield this.size - 1
      this.#lastFrames.set(--this.size, at)
    }
  }
}
