// Moves frames between the two threads. Shared counters let each side wait for the other without its event loop.
import { MessageChannel, receiveMessageOnPort, type MessagePort } from 'node:worker_threads'

export interface Wire {
  atEndOfTurn(work: () => void): void
  post(frame: Uint8Array): void
  listen(receive: (frame: Uint8Array) => void): void
}

/** The application's end. */
export interface CallerWire extends Wire {
  inNextTurn(work: () => void): void
  /** Blocks until the node's thread replies. Returns `undefined` if that thread has ended, or after so many milliseconds. */
  awaitReply(timeout?: number): Uint8Array | undefined
  /** Receives the frames that wait. */
  drain(): void
  /** The count of `countWithdrawal`, as it is now. */
  readonly withdrawals: number
}

/** The end in the node's thread. */
export interface CalleeWire extends Wire {
  reply(frame: Uint8Array): void
  /** The weight of all frames that the application has received, modulo 2^32. */
  readonly received: number
  /** Blocks, but goes on receiving frames. Returns false if the milliseconds have passed first. */
  waitUntil(isDone: () => boolean, timeout?: number): boolean
  /** Returns the new count, which the application sees before any frame. */
  countWithdrawal(): number
  /** From now on the wire does not keep the thread alive. */
  release(): void
}

/** What one thread needs for its end. */
export interface Ports {
  readonly frames: MessagePort
  readonly replies: MessagePort
  readonly counters: Int32Array
}

const [ACTIONS, REPLIES, RECEIVED, WITHDRAWALS] = [0, 1, 2, 3]

/** About the memory of a frame that waits. */
export const weightOf = (frame: Uint8Array): number => frame.buffer.byteLength + 256

/** A thread that runs out of memory cannot say so. */
const PROBE_MS = 100

export function createPorts(): readonly [caller: Ports, callee: Ports] {
  const [frames, replies] = [new MessageChannel(), new MessageChannel()]
  const counters = new Int32Array(new SharedArrayBuffer(16))
  return [
    { frames: frames.port1, replies: replies.port1, counters },
    { frames: frames.port2, replies: replies.port2, counters },
  ]
}

/** The tick of a microtask follows all microtasks, and waits for no timer or socket that could block. */
export const atEndOfTurn = (work: () => void): void =>
  void Promise.resolve().then(() => process.nextTick(work))

/** A transfer costs more than a small copy, and the first one makes V8 check each later use of a typed array. */
const TRANSFER_BYTES = 2 ** 20

const send = (port: MessagePort, frame: Uint8Array): void =>
  port.postMessage(frame, frame.length < TRANSFER_BYTES ? undefined : [frame.buffer as ArrayBuffer])

const take = (port: MessagePort) => receiveMessageOnPort(port)?.message as Uint8Array | undefined

function drain(port: MessagePort): void {
  for (let frame = take(port); frame !== undefined; frame = take(port)) port.emit('message', frame)
}

function count(counters: Int32Array, counter: number): void {
  Atomics.add(counters, counter, 1)
  Atomics.notify(counters, counter)
}

export function callerWire({ frames, replies, counters }: Ports): CallerWire {
  // `postMessage` returns whether the other port is open.
  const probe = (): unknown => replies.postMessage(0)
  const whileOpen = probe()
  return {
    atEndOfTurn,
    inNextTurn: (work) => void setImmediate(work),
    post: (frame) => (send(frames, frame), count(counters, ACTIONS)),
    listen(receive) {
      frames.on('message', (frame: Uint8Array) => {
        Atomics.add(counters, RECEIVED, weightOf(frame))
        count(counters, ACTIONS)
        receive(frame)
      })
      // The thread itself keeps the process alive.
      frames.unref()
    },
    awaitReply(timeout = Infinity) {
      for (let waited = 0; ;) {
        const seen = Atomics.load(counters, REPLIES)
        const reply = take(replies)
        if (reply !== undefined) return reply
        const isLate = Atomics.wait(counters, REPLIES, seen, PROBE_MS) === 'timed-out'
        if (isLate && (probe() !== whileOpen || (waited += PROBE_MS) >= timeout)) return undefined
      }
    },
    drain: () => drain(frames),
    get withdrawals() {
      return Atomics.load(counters, WITHDRAWALS)
    },
  }
}

export const calleeWire = ({ frames, replies, counters }: Ports): CalleeWire => ({
  atEndOfTurn,
  post: (frame) => send(frames, frame),
  listen: (receive) => void frames.on('message', receive),
  reply(frame) {
    drain(replies)
    send(replies, frame)
    count(counters, REPLIES)
  },
  get received() {
    return Atomics.load(counters, RECEIVED)
  },
  waitUntil(isDone, timeout = Infinity) {
    for (const deadline = performance.now() + timeout; ;) {
      const seen = Atomics.load(counters, ACTIONS)
      drain(frames)
      if (isDone()) return true
      const left = deadline - performance.now()
      if (left <= 0) return false
      Atomics.wait(counters, ACTIONS, seen, left)
    }
  },
  countWithdrawal: () => (Atomics.add(counters, WITHDRAWALS, 1) + 1) | 0,
  release: () => frames.unref(),
})
