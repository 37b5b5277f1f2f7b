import type { Worker } from 'node:worker_threads'
import { alignedPool } from './alignedPool.ts'
import type { Caller, CallName, Done, FollowUp } from './calls.ts'
import { SharedSlots } from './sharedSlots.ts'
import { hasRoomForThread, startHelper } from './startThread.ts'
import { Mailbox, PROGRAM, type Answer, type Outcome } from './threadProgram.ts'

/** A thread without open files ends after so much idle time, which frees about 10 MB. */
const IDLE_MS = 3_000

/** A start takes about 60 ms of processor time. So a thread that is needed again this soon waits this long. */
const BUSY_IDLE_MS = 30_000

/** A start can fail for a passing reason, such as a lack of descriptors. */
const RETRY_MS = 10_000

interface Pending {
  readonly name: CallName
  readonly args: readonly unknown[]
  readonly done: Done<unknown>
  readonly followUp: FollowUp | undefined
  readonly finish: Done<unknown>
}

interface Running {
  readonly worker: Worker
  readonly mailbox: Mailbox
  readonly slots: SharedSlots
  readonly pending: Pending[]
  readonly idleMs: number
  idle?: ReturnType<typeof setTimeout>
  openFiles: number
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
  /** The thread that has ended last for lack of work. */
  #rested: { readonly at: number; readonly slots: SharedSlots } | undefined

  get usesPool(): boolean {
    return this.#running === undefined && this.#failedAt !== -Infinity
  }

  call<T>(name: CallName, args: readonly unknown[], done: Done<T>, followUp?: FollowUp): void {
    const opener = openers.get(args[0])
    if (name === 'close' && opener !== undefined) {
      openers.delete(args[0])
      opener.running.openFiles--
    }
    if (opener?.running.hasDied) return queueMicrotask(() => done(diedError(name), undefined as T))
    const thread = name === 'close' ? opener?.thread : this
    const running = thread && (thread.#running ??= thread.#start())
    if (running === undefined) return alignedPool.call(name, args, done, followUp)
    const [shared, finish] = running.slots.share(name, args, done as Done<unknown>)
    const call = { name, args, done: done as Done<unknown>, followUp, finish }
    running.mailbox.send(name, shared, !running.pending.some(hasFollowUp), followUp)
    if (running.pending.push(call) === 1) running.worker.ref()
  }

  #start(): Running | undefined {
    if (performance.now() - this.#failedAt < RETRY_MS) return undefined
    try {
      const mailbox = new Mailbox(createWorker)
      const { worker } = mailbox
      const rested = this.#rested
      this.#rested = undefined
      const introduce = (slot: Uint8Array): void => mailbox.sendSlot(slot)
      const slots = rested?.slots.moveTo(introduce) ?? new SharedSlots(introduce)
      const isBusy = rested !== undefined && performance.now() - rested.at < BUSY_IDLE_MS
      const idleMs = isBusy ? BUSY_IDLE_MS : IDLE_MS
      const running = {
        worker,
        mailbox,
        slots,
        idleMs,
        pending: [],
        openFiles: 0,
        hasStarted: false,
      }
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
    const { error, result }: Outcome = typeof answer === 'number' ? { result: answer } : answer
    const call = running.pending.shift()
    if (call?.name === 'open' && !error) {
      openers.set(result, { thread: this, running })
      running.openFiles++
    }
    if (running.pending.length === 0) {
      running.worker.unref()
      if (running.openFiles === 0) this.#endLater(running)
    }
    call?.finish(error ? Object.assign(new Error(error.message), error) : null, result)
  }

  /** A thread that has started may have run a call without answering, so that call is not repeated. */
  #onEnd(running: Running, cause: unknown): void {
    if (this.#running !== running) return
    this.#running = undefined
    if (running.hasStarted) running.hasDied = true
    else this.#failedAt = performance.now()
    for (const { name, args, done, followUp } of running.pending.splice(0)) {
      if (!running.hasStarted) alignedPool.call(name, args, done, followUp)
      else done(diedError(name, cause), undefined)
    }
  }

  #endLater(running: Running): void {
    if (running.idle !== undefined) return void running.idle.refresh()
    // The timers of the module work after a test has faked or removed the global ones.
    const timers = process.getBuiltinModule('node:timers')
    running.idle = timers.setTimeout(() => this.#endIfIdle(running), running.idleMs).unref()
  }

  /** The next call starts another thread, also while this one is still ending. */
  #endIfIdle(running: Running): void {
    if (this.#running !== running || running.pending.length > 0 || running.openFiles > 0) return
    this.#running = undefined
    this.#rested = { at: performance.now(), slots: running.slots }
    void running.worker.terminate()
  }
}

const hasFollowUp = ({ followUp }: Pending): boolean => followUp !== undefined

const diedError = (name: CallName, cause?: unknown): Error =>
  new Error(`the thread for the disk has ended before the result of ${name}`, { cause })

function createWorker(mailbox: SharedArrayBuffer): Worker {
  if (process.versions.deno !== undefined)
    throw new Error('the threads of Deno share no descriptors')
  if (!hasRoomForThread()) throw new Error('the process has too few addresses left')
  return startHelper(PROGRAM, {
    workerData: mailbox,
    resourceLimits: { maxYoungGenerationSizeMb: 1 },
  })
}

/** Appends, votes and new segments of all nodes of the process. */
export const logThread = /* @__PURE__ */ new DiskThread()

/** Snapshots, deletions, and the bookmark on a late disk, for which no commit waits. */
export const backgroundThread = /* @__PURE__ */ new DiskThread()
