import type { Child, Exit } from './child.ts'

/** The processes of a cluster by their names, across restarts. */
export class Processes<C extends Child = Child> {
  /** The last process of each name, until `end`. It may have exited by itself. */
  readonly current = new Map<string, C>()
  readonly #started: (readonly [name: string, child: C])[] = []

  /** Includes those that have ended. */
  get all(): C[] {
    return this.#started.map(([, child]) => child)
  }

  add(name: string, child: C): C {
    this.current.set(name, child)
    this.#started.push([name, child])
    return child
  }

  end(name: string, signal?: NodeJS.Signals): Promise<Exit> {
    const [, child] = this.#started.findLast(([own]) => own === name)!
    this.current.delete(name)
    return child.end(signal)
  }

  async killAll(): Promise<void> {
    await Promise.all(this.all.map((child) => child.end()))
  }

  /** What each process has printed, under its name. */
  report(): string {
    return this.#started
      .map(([name, child]) => `${name} (exit code ${child.process.exitCode}):\n${child.output()}`)
      .join('\n')
  }
}

/** Asks the readiness probe below `url`. A server that does not listen yet is not ready. */
export const isReady = (url: string): Promise<boolean> =>
  fetch(`${url}/readyz`).then(
    ({ ok }) => ok,
    () => false,
  )
