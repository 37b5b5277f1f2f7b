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

/** The threads of the disk and of SQLite answer each message once, unless it only brings shared memory. */
const unanswered = new Map<Worker, number>()

function count(worker: Worker, change: number): void {
  if (!unanswered.has(worker)) {
    worker.on('message', (answer) => answer === 'started' || count(worker, -1))
    worker.on('exit', () => unanswered.delete(worker))
  }
  unanswered.set(worker, (unanswered.get(worker) ?? 0) + change)
}

export function watchThreads(): void {
  const { postMessage, terminate } = Worker.prototype
  Worker.prototype.postMessage = function (...values) {
    if (!(values[0] instanceof Uint8Array)) count(this, 1)
    postMessage.apply(this, values)
  }
  Worker.prototype.terminate = function () {
    if (unanswered.has(this)) count(this, Infinity)
    return terminate.call(this)
  }
}

const isBusy = (): boolean =>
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
