import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'

/** A program that runs in the background and can be restarted. */
export class Daemon {
  #child: ChildProcess

  constructor(
    private readonly command: string,
    private readonly args: readonly string[],
    /** File for its output. */
    readonly log: string,
    private readonly options: SpawnOptions = {},
  ) {
    this.#child = this.#spawn()
  }

  get hasExited(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null
  }

  get exitCode(): number | null {
    return this.#child.exitCode
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  get pid(): number {
    return this.#child.pid!
  }

  restart(): void {
    this.#child = this.#spawn()
  }

  async end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child
    if (this.hasExited) return
    const exited = once(child, 'exit')
    child.kill(signal)
    await exited
  }

  #spawn(): ChildProcess {
    const output = openSync(this.log, 'a')
    const child = spawn(this.command, this.args, {
      ...this.options,
      stdio: ['ignore', output, output],
    })
    closeSync(output)
    // The program must not outlive this process.
    const end = (): void => void child.kill('SIGKILL')
    process.once('exit', end)
    child.once('exit', () => process.removeListener('exit', end))
    return child
  }
}
