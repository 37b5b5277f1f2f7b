/**
 * Undoes changes to this machine, in reverse order. Everything is synchronous, so that it can run while the
 * process exits.
 */
export class Cleanup {
  readonly #undos: (() => void)[] = []
  readonly #atExit = (): void => this.run()

  constructor() {
    // Newer clean-ups run first: they may depend on resources of older ones.
    process.prependListener('exit', this.#atExit)
  }

  defer(undo: () => void): void {
    this.#undos.push(undo)
  }

  /** Undoes everything once. Reports failures and goes on. */
  run(): void {
    process.off('exit', this.#atExit)
    for (let undo = this.#undos.pop(); undo !== undefined; undo = this.#undos.pop()) {
      try {
        undo()
      } catch (error) {
        console.error(`clean-up failed: ${(error as Error).message}`)
      }
    }
  }
}
