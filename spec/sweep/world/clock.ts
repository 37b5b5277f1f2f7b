// A virtual clock beneath the global timers, so the product keeps its own schedulers, promises and sockets.
import { AsyncResource } from 'node:async_hooks'
import { pauseForIo, watchThreads } from './io.ts'

/** 600 ms before a whole second, so that a schedule fires equally soon in each cell. */
const START_MS = 400
const EPOCH_MS = 1_800_000_000_000

/** After this many turns in a row, time passes although immediates still wait. */
const MAX_TURNS = 50

const real = { setImmediate, clearImmediate }
const timers = new Set<Timer>()
const immediates = new Set<NodeJS.Immediate>()
let now = START_MS
let turns = 0
let seed = 1

class Timer {
  readonly ms: number
  due = 0
  #hasRef = true
  /** Carries the values of `AsyncLocalStorage`, as a real timer does. */
  readonly #context = new AsyncResource('Timeout')

  constructor(
    private readonly work: () => void,
    ms: number,
    private readonly repeats: boolean,
  ) {
    this.ms = Math.max(1, Math.floor(ms) || 1)
    this.refresh()
  }

  refresh(): this {
    this.due = now + this.ms
    timers.delete(this)
    timers.add(this)
    return this
  }

  ref(): this {
    this.#hasRef = true
    return this
  }

  unref(): this {
    this.#hasRef = false
    return this
  }

  hasRef(): boolean {
    return this.#hasRef
  }

  fire(): void {
    if (this.repeats) this.refresh()
    else timers.delete(this)
    try {
      this.#context.runInAsyncScope(this.work)
    } catch (error) {
      uncaught.push(error)
    }
  }
}

type Callback = (...values: unknown[]) => void

const startTimer =
  (repeats: boolean) =>
  (work: Callback, ms = 0, ...values: unknown[]) =>
    new Timer(() => work(...values), ms, repeats)

/** Errors that would have ended the process. */
export const uncaught: unknown[] = []

/** Replaces globals for good, so only the sweep's own process may call it. */
export function installClock(): void {
  Object.assign(globalThis, {
    setTimeout: startTimer(false),
    setInterval: startTimer(true),
    clearTimeout: (timer: Timer) => void timers.delete(timer),
    clearInterval: (timer: Timer) => void timers.delete(timer),
    setImmediate(work: Callback, ...values: unknown[]) {
      const immediate = real.setImmediate(() => {
        immediates.delete(immediate)
        turns++
        work(...values)
      })
      immediates.add(immediate)
      return immediate
    },
    clearImmediate(immediate: NodeJS.Immediate) {
      immediates.delete(immediate)
      real.clearImmediate(immediate)
    },
  })
  performance.now = () => now
  Date.now = () => EPOCH_MS + now
  Math.random = () => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647

  process.on('uncaughtException', (error) => uncaught.push(error))
  process.on('unhandledRejection', (error) => uncaught.push(error))
  watchThreads()
}

/** Differs after each turn of the event loop. */
export const currentTurn = (): number => turns

/** The lengths of the timers that would keep the process alive. */
export const openTimers = (): number[] =>
  [...timers].filter((timer) => timer.hasRef()).map(({ ms }) => ms)

/** Lets each cell begin alike. */
export function resetClock(): void {
  timers.clear()
  uncaught.length = 0
  now = Math.ceil(now / 1_000) * 1_000 + START_MS
  seed = 12_345
}

async function nextTurn(): Promise<void> {
  await new Promise((resolve) => real.setImmediate(resolve))
  turns++
}

/** Time stands still while anything else can happen, so the load of the machine changes no verdict. */
async function untilIdle(): Promise<void> {
  let left = MAX_TURNS
  do {
    await nextTurn()
    await pauseForIo(nextTurn)
  } while (immediates.size > 0 && --left > 0)
}

/** Lets `ms` pass, or less once `isDone`. Resolves with whether it is done. */
export async function pass(ms: number, isDone = () => false): Promise<boolean> {
  const end = now + ms
  for (await untilIdle(); !isDone(); await untilIdle()) {
    let first: Timer | undefined
    for (const timer of timers) if (timer.due < (first?.due ?? Infinity)) first = timer
    if (first === undefined || first.due > end) {
      now = end
      return false
    }
    now = first.due
    first.fire()
  }
  return true
}

/** Lets time pass until the promise settles. Rejects if that takes more than `ms`. */
export async function within<T>(ms: number, promise: Promise<T>): Promise<T> {
  let isSettled = false
  const settle = () => (isSettled = true)
  promise.then(settle, settle)
  if (await pass(ms, () => isSettled)) return promise
  throw new Error(`no answer within ${ms} ms`)
}

/** Resolves after virtual time, which only `pass` and `within` move. */
export const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, ms))
