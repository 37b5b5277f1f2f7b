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

/** A thread without open files ends after so much idle time, which frees about 10 MB. */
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
  hasDied?: true
}

/**
 * The thread that has opened each descriptor. That one closes it too, and does not end before: at a thread's end,
 * Node.js closes whatever it has opened and not closed itself. Within a worker thread, no option prevents that.
 */
const openers = new Map<unknown, { readonly thread: DiskThread; readonly running: Running }>()

/**
 * Runs calls in a thread of its own, in order. It starts with the first call, and keeps the process alive only
 * while a call is under way. Where no thread can start, the pool runs the calls.
 */
export class DiskThread implements Caller {
  #running: Running | undefined
  #failedAt = -Infinity
  #ticket = 0
  #idle: ReturnType<typeof setTimeout> | undefined

  get usesPool(): boolean {
    return this.#running === undefined && this.#failedAt !== -Infinity
  }

  call<T>(name: CallName, args: readonly unknown[], done: Done<T>): void {
    const opener = openers.get(args[0])
    if (name === 'close') openers.delete(args[0])
    if (opener?.running.hasDied) return queueMicrotask(() => done(diedError(name), undefined as T))
    const thread = name === 'close' ? opener?.thread : this
    if (thread === undefined) pool.call(name, args, done)
    else thread.#post(name, args, done)
  }

  #post<T>(name: CallName, args: readonly unknown[], done: Done<T>): void {
    const running = (this.#running ??= this.#start())
    if (running === undefined) return pool.call(name, args, done)
    const [shared, finish] = running.slots.share(name, args, done as Done<unknown>)
    if (running.pending.push({ name, args, done: done as Done<unknown>, finish }) === 1)
      running.worker.ref()
    running.worker.postMessage([name, shared, 'message'])
  }

  tell(name: CallName, args: readonly unknown[]): void {
    if (isLost(args[0])) return
    if (this.#running?.hasStarted) this.#running.worker.postMessage([name, args])
    else pool.tell(name, args)
  }

  /** Blocks for `limit` ms at most. Returns whether the call has ended by then, with this result. */
  callAndWait(name: CallName, args: readonly unknown[], result: number, limit: number): boolean {
    if (isLost(args[0])) return false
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
    if (call?.name === 'open' && !error) openers.set(result, { thread: this, running })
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
    if (running.hasStarted) running.hasDied = true
    else this.#failedAt = performance.now()
    for (const { name, args, done } of running.pending.splice(0)) {
      if (!running.hasStarted) pool.call(name, args, done)
      else done(diedError(name, cause), undefined)
    }
  }

  #endLater(): void {
    if (this.#idle !== undefined) return void this.#idle.refresh()
    // The timers of the module work after a test has faked or removed the global ones.
    const timers = process.getBuiltinModule('node:timers')
    this.#idle = timers.setTimeout(() => this.#endIfIdle(), IDLE_MS).unref()
  }

  #endIfIdle(): void {
    const running = this.#running
    if (running?.pending.length !== 0) return
    if ([...openers.values()].some((opener) => opener.running === running)) return
    this.#running = undefined
    void running.worker.terminate()
  }
}

const diedError = (name: CallName, cause?: unknown): Error =>
  new Error(`the thread for the disk has ended before the result of ${name}`, { cause })

const isLost = (fd: unknown): boolean => openers.get(fd)?.running.hasDied === true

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
    resourceLimits: { maxYoungGenerationSizeMb: 1 },
  })
}

/** Appends, votes and new segments of all nodes of the process. */
export const logThread = /* @__PURE__ */ new DiskThread()

/** Snapshots and deletions, for which no commit waits. */
export const backgroundThread = /* @__PURE__ */ new DiskThread()

/** Bookmarks. The main thread waits for it, so it never syncs. */
export const noteThread = /* @__PURE__ */ new DiskThread()
