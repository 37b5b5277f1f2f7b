import { Child, type ChildOptions } from './child.ts'

/** A program that runs in the background and can be restarted. */
export class Daemon {
  #child: Child

  constructor(
    private readonly command: string,
    private readonly args: readonly string[],
    /** File for its output. */
    readonly log: string,
    private readonly options: ChildOptions = {},
  ) {
    this.#child = this.#start()
  }

  get hasExited(): boolean {
    return !this.#child.isRunning
  }

  get exitCode(): number | null {
    return this.#child.process.exitCode
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.signal(signal)
  }

  get pid(): number {
    return this.#child.process.pid!
  }

  restart(): void {
    this.#child = this.#start()
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    await this.#child.end(signal)
  }

  #start(): Child {
    return new Child(this.command, this.args, { ...this.options, log: this.log })
  }
}
