import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process'
import { once, type EventEmitter } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { StringDecoder } from 'node:string_decoder'
import { eventually } from './eventually.ts'
import { atExit } from './atExit.ts'

export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

/** With `detached`, the child leads a process group, and signals reach the whole group. */
export interface ChildOptions extends SpawnOptions {
  /** Appends the output to this file, in place of `stdio`. */
  readonly log?: string
}

/** For a child that exchanges messages with this process, and prints to the same terminal. */
export const WITH_CHANNEL: ChildOptions = { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] }

/** For a child whose errors belong in the output of this process. */
export const SHOW_ERRORS: ChildOptions = { stdio: ['pipe', 'pipe', 'inherit'] }

/** A process that is killed when this one ends. Collects the output of its pipes. */
export class Child {
  readonly process: ChildProcess
  /** Resolves once all output and messages have arrived too. Rejects if the program cannot start. */
  readonly exited: Promise<Exit>
  stdout = ''
  stderr = ''
  #output = ''
  #isClosed = false

  constructor(
    program: string,
    args: readonly string[],
    private readonly options: ChildOptions = {},
  ) {
    const file = options.log === undefined ? undefined : openSync(options.log, 'a')
    this.process = spawn(program, args, {
      ...options,
      ...(file !== undefined && { stdio: ['ignore', file, file] }),
    })
    if (file !== undefined) closeSync(file)
    this.#collect('stdout')
    this.#collect('stderr')
    const cancel = atExit(() => this.signal('SIGKILL'))
    this.exited = whenClosed(this.process).finally(() => {
      this.#isClosed = true
      cancel()
    })
  }

  get isRunning(): boolean {
    return (this.process.exitCode ?? this.process.signalCode) === null
  }

  /** Both streams, in the order of arrival. */
  output(): string {
    return this.options.log === undefined ? this.#output : readFileSync(this.options.log, 'utf8')
  }

  /** The complete lines so far. */
  lines(stream: 'stdout' | 'stderr' = 'stdout'): string[] {
    return this[stream].split('\n').slice(0, -1)
  }

  /** Waits for a line of the standard output. The first has the index 0. */
  async line(index: number): Promise<string> {
    while (this.lines().length <= index) {
      if (this.#isClosed) return this.#fail(`line ${index + 1}`)
      await Promise.race([once(this.process.stdout!, 'data'), this.exited])
    }
    return this.lines()[index]!
  }

  /** Like `eventually`, but rejects as soon as the child has exited, and shows its output. */
  until<T>(ask: Parameters<typeof eventually<T>>[0], what: string): Promise<T> {
    const attempt = async () => {
      const wasClosed = this.#isClosed
      const found = await ask()
      if (!wasClosed || (found !== undefined && found !== false)) return found
      return this.#fail(what)
    }
    return eventually<T>(attempt, what, { instead: () => this.output() })
  }

  signal(signal: NodeJS.Signals): void {
    const { pid } = this.process
    if (pid === undefined || this.#isClosed) return
    try {
      if (this.options.detached === true) process.kill(-pid, signal)
      else this.process.kill(signal)
    } catch (error) {
      // The last process of the group may have just exited.
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
    }
  }

  end(signal: NodeJS.Signals = 'SIGKILL'): Promise<Exit> {
    this.signal(signal)
    return this.exited
  }

  /** Waits for the exit, and kills the child if that takes longer. */
  endWithin(ms: number): Promise<Exit> {
    const timer = setTimeout(() => this.signal('SIGKILL'), ms)
    return this.exited.finally(() => clearTimeout(timer))
  }

  async #fail(what: string): Promise<never> {
    const { code, signal } = await this.exited
    throw new Error(
      `waited for ${what}, but the process exited with ${signal ?? code}:\n${this.output()}`,
    )
  }

  #collect(stream: 'stdout' | 'stderr'): void {
    // Unlike `setEncoding`, this leaves the bytes intact for other readers.
    const decoder = new StringDecoder()
    this.process[stream]?.on('data', (chunk: Buffer) => {
      const text = decoder.write(chunk)
      this[stream] += text
      this.#output += text
    })
  }
}

/** Starts Node.js, without the flags of this process. */
export const startNode = (args: readonly string[], options?: ChildOptions): Child =>
  new Child(process.execPath, args, options)

/** Replaces the event `close`, which never fires after the parent has called `disconnect()`. */
async function whenClosed(child: ChildProcess): Promise<Exit> {
  // `events.once` would reject when a message to a dying process fails.
  const event = (emitter: EventEmitter | null, name: string) =>
    emitter && new Promise((resolve) => emitter.once(name, resolve))
  if (child.pid === undefined) throw await event(child, 'error')
  await Promise.all([
    event(child, 'exit'),
    event(child.stdout, 'close'),
    event(child.stderr, 'close'),
    child.connected && event(child, 'disconnect'),
  ])
  return { code: child.exitCode, signal: child.signalCode }
}
