import type { Worker } from 'node:worker_threads'

interface Waiting {
  resolve(reply: unknown): void
  reject(error: unknown): void
}

/** Calls a thread that answers `[ticket, request]` with `[ticket, reply]`. An idle thread keeps no process alive. */
export class Calls<Request, Reply> {
  readonly #waiting = new Map<number, Waiting>()
  #ticket = 0
  #failure: Error | undefined

  constructor(private readonly worker: Worker) {
    worker.on('message', ([ticket, reply]: [number, Reply]) => {
      this.#waiting.get(ticket)?.resolve(reply)
      this.#waiting.delete(ticket)
      if (this.#waiting.size === 0) worker.unref()
    })
    worker.on('error', (error) => this.#fail(error))
    worker.on('exit', (code) =>
      this.#fail(new Error(`the thread of the database exited with code ${code}`)),
    )
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined
  }

  call(request: Request): Promise<Reply> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) throw this.#failure
      this.worker.postMessage([this.#ticket, request])
      this.#waiting.set(this.#ticket++, { resolve, reject })
      this.worker.ref()
    })
  }

  async close(): Promise<void> {
    await this.worker.terminate()
  }

  #fail(error: Error): void {
    this.#failure ??= error
    for (const waiting of this.#waiting.values()) waiting.reject(this.#failure)
    this.#waiting.clear()
  }
}
