import type { Worker } from 'node:worker_threads'
import { callHere, pool, type Caller, type CallName, type Done } from './calls.ts'
import { SharedSlots } from './sharedSlots.ts'

/** A text instead of a file, so that the bundle of an application contains it. */
const PROGRAM = `
const fs = require('node:fs')
const { parentPort, workerData: signal } = require('node:worker_threads')
parentPort.on('message', ([name, args, answer]) => {
  let error, result
  try {
    const call = fs[name + 'Sync']
    result = (call.native ?? call)(...args)
  } catch (thrown) {
    error = { ...thrown, message: thrown.message }
  }
  if (answer === 'message') parentPort.postMessage([error, result])
  else if (typeof answer === 'number') {
    Atomics.store(signal, 1, result ?? -1)
    Atomics.store(signal, 0, answer)
    Atomics.notify(signal, 0)
  }
})
parentPort.postMessage('started')`

type Answer = 'started' | readonly [error: { message: string } | undefined, result: unknown]

/** A thread that nobody holds ends after so much idle time, which frees about 10 MB. */
const IDLE_MS = 3_000

/** A start can fail for a passing reason, such as a lack of descriptors. */
const RETRY_MS = 10_000

interface Pending {
  readonly name: CallName
  readonly args: readonly unknown[]
  readonly done: Done<unknown>
  readonly finish: Done<unknown>
}

interface Running {
  readonly worker: Worker
  /** The ticket of the last call that the main thread has waited for, and its result. */
  readonly signal: Int32Array
  readonly slots: SharedSlots
  readonly pending: Pending[]
  hasStarted: boolean
}

/**
 * Runs calls in a thread of its own, in order. It starts with the first call, and keeps the process alive only
 * while a call is under way. Where no thread can start, the pool runs the calls.
 */
export class DiskThread implements Caller {
  #running: Running | undefined
  #failedAt = -Infinity
  #holders = 0
  #ticket = 0
  #idle: ReturnType<typeof setTimeout> | undefined

  get usesPool(): boolean {
    return this.#running === undefined && this.#failedAt !== -Infinity
  }

  call<T>(name: CallName, args: readonly unknown[], done: Done<T>): void {
    const running = (this.#running ??= this.#start())
    if (running === undefined) return pool.call(name, args, done)
    const [shared, finish] = running.slots.share(name, args, done as Done<unknown>)
    if (running.pending.push({ name, args, done: done as Done<unknown>, finish }) === 1)
      running.worker.ref()
    running.worker.postMessage([name, shared, 'message'])
  }

  tell(name: CallName, args: readonly unknown[]): void {
    if (this.#running?.hasStarted) this.#running.worker.postMessage([name, args])
    else pool.tell(name, args)
  }

  /** Blocks for `limit` ms at most. Returns whether the call has ended by then, with this result. */
  callAndWait(name: CallName, args: readonly unknown[], result: number, limit: number): boolean {
    if (!this.#running?.hasStarted) return callHere(name, args) === result
    const { worker, signal } = this.#running
    const ticket = (this.#ticket = (this.#ticket + 1) | 0)
    const deadline = performance.now() + limit
    worker.postMessage([name, args, ticket])
    for (let seen = Atomics.load(signal, 0); seen !== ticket; seen = Atomics.load(signal, 0)) {
      if (Atomics.wait(signal, 0, seen, deadline - performance.now()) === 'timed-out') return false
    }
    return Atomics.load(signal, 1) === result
  }

  /** Keeps an idle thread from ending, until the returned function is called. */
  hold(): () => void {
    this.#holders++
    return () => {
      this.#holders--
      this.#endLater()
    }
  }

  #start(): Running | undefined {
    if (performance.now() - this.#failedAt < RETRY_MS) return undefined
    try {
      const signal = new Int32Array(new SharedArrayBuffer(8))
      const worker = createWorker(signal)
      const running = { worker, signal, slots: new SharedSlots(), pending: [], hasStarted: false }
      const onEnd = (reason: unknown): void => this.#onEnd(running, reason)
      worker.on('message', (answer: Answer) => this.#onAnswer(running, answer))
      worker.on('error', onEnd).on('exit', onEnd)
      return running
    } catch {
      this.#failedAt = performance.now()
      return undefined
    }
  }

  #onAnswer(running: Running, answer: Answer): void {
    if (answer === 'started') {
      running.hasStarted = true
      this.#failedAt = -Infinity
      return
    }
    const [error, result] = answer
    const call = running.pending.shift()
    if (running.pending.length === 0) {
      running.worker.unref()
      this.#endLater()
    }
    call?.finish(error ? Object.assign(new Error(error.message), error) : null, result)
  }

  /** A thread that has started may have run a call without answering, so that call is not repeated. */
  #onEnd(running: Running, cause: unknown): void {
    if (this.#running !== running) return
    this.#running = undefined
    if (!running.hasStarted) this.#failedAt = performance.now()
    for (const { name, args, done } of running.pending.splice(0)) {
      if (!running.hasStarted) pool.call(name, args, done)
      else done(new Error(`the thread for the disk has ended during ${name}`, { cause }), undefined)
    }
  }

  #endLater(): void {
    if (this.#holders > 0 || this.#running === undefined) return
    clearTimeout(this.#idle)
    // The timers of the module work after a test has faked or removed the global ones.
    this.#idle = process
      .getBuiltinModule('node:timers')
      .setTimeout(() => {
        if (this.#holders > 0 || this.#running?.pending.length !== 0) return
        void this.#running.worker.terminate()
        this.#running = undefined
      }, IDLE_MS)
      .unref()
  }
}

function createWorker(signal: Int32Array): Worker {
  if (process.versions.deno !== undefined)
    throw new Error('the threads of Deno share no descriptors')
  const threads = process.getBuiltinModule('node:worker_threads')
  return new threads.Worker(PROGRAM, {
    eval: true,
    workerData: signal,
    // The application's loaders and agents would run again in the thread.
    execArgv: [],
    env: {},
    // Files outlive the thread that has opened them.
    trackUnmanagedFds: false,
    resourceLimits: { maxYoungGenerationSizeMb: 1 },
  })
}

/** Appends, votes and new segments of all nodes of the process. */
export const logThread = /* @__PURE__ */ new DiskThread()

/** Snapshots and deletions, for which no commit waits. */
export const backgroundThread = /* @__PURE__ */ new DiskThread()

/** Bookmarks. The main thread waits for it, so it never syncs. */
export const noteThread = /* @__PURE__ */ new DiskThread()
