// Tells the clock whether files, sockets or threads are at work.
import { Worker } from 'node:worker_threads'

/** Bytes on a loopback socket reach their reader within this many turns. */
const CALM_TURNS = 3

const REQUEST = /Req|ConnectWrap|ShutdownWrap/
const neverNotified = new Int32Array(new SharedArrayBuffer(4))
let isExpected = false

/** Looking for requests costs time, which a cluster in memory can save. */
export function expectIo(value: boolean): void {
  isExpected = value
}

/** The threads of SQLite answer each message once. */
const unanswered = new Map<Worker, number>()

/** The threads of the disk get some calls without a message, and keep the process alive while they have any. */
const diskThreads = new Map<Worker, boolean>()

const isForDisk = (message: unknown): boolean =>
  message instanceof Uint8Array || (Array.isArray(message) && typeof message[0] === 'string')

function count(worker: Worker, change: number): void {
  if (!unanswered.has(worker)) {
    worker.on('message', () => count(worker, -1))
    worker.on('exit', () => unanswered.delete(worker))
  }
  unanswered.set(worker, (unanswered.get(worker) ?? 0) + change)
}

function setBusy(worker: Worker, isBusy: boolean): void {
  if (diskThreads.has(worker)) diskThreads.set(worker, isBusy)
}

export function watchThreads(): void {
  const { postMessage, ref, unref, terminate } = Worker.prototype
  Worker.prototype.postMessage = function (...values) {
    if (!isForDisk(values[0])) count(this, 1)
    else if (!diskThreads.has(this)) {
      diskThreads.set(this, true)
      this.on('exit', () => diskThreads.delete(this))
    }
    postMessage.apply(this, values)
  }
  Worker.prototype.ref = function () {
    setBusy(this, true)
    ref.call(this)
  }
  Worker.prototype.unref = function () {
    setBusy(this, false)
    unref.call(this)
  }
  Worker.prototype.terminate = function () {
    if (unanswered.has(this)) count(this, Infinity)
    setBusy(this, true)
    return terminate.call(this)
  }
}

const isBusy = (): boolean =>
  [...diskThreads.values()].includes(true) ||
  [...unanswered.values()].some((messages) => messages > 0) ||
  process.getActiveResourcesInfo().some((kind) => REQUEST.test(kind))

/** Turns the event loop until no request is under way. */
export async function pauseForIo(nextTurn: () => Promise<void>): Promise<void> {
  for (let calm = 0; isExpected && calm < CALM_TURNS; await nextTurn()) {
    calm = isBusy() ? 0 : calm + 1
    // Leaves the processor to the thread that does the work.
    if (calm === 0) Atomics.wait(neverNotified, 0, 0, 0.1)
  }
}
