/** The clocks and timers of this thread, from which a test can take the time that it has lost. */
import { syncBuiltinESMExports } from 'node:module'
import { Socket } from 'node:net'
import timers from 'node:timers/promises'

/** Returns the milliseconds that do not count, as a total that never falls. */
export type Lost = () => number

interface Time {
  readonly real: () => number
  lost: Lost
  /** The value of `lost` at which `Date.now()` was right. */
  since: number
}

/** Node.js repeats a timer after `_repeat` ms, and refreshes it for `_idleTimeout` ms. */
type Timer = NodeJS.Timeout & { _repeat: number | null; _idleTimeout: number; _destroyed: boolean }

type Start = (work: (...values: unknown[]) => void, ms?: number, ...values: unknown[]) => Timer

/** Node.js ends timers of one length in the order of their starts, and `delay` of RxJS relies on that. So those that wait on keep it. */
class Turns {
  /** A timer that was cleared must not keep its work alive, because specs measure memory. */
  readonly #waiting = new Map<number, Map<number, WeakRef<Timer>>>()

  join(timer: Timer, id: number, ms: number): void {
    const timers = this.#waiting.get(ms) ?? new Map<number, WeakRef<Timer>>()
    if (!timers.has(id)) this.#waiting.set(ms, timers.set(id, new WeakRef(timer)))
  }

  leave(id: number, ms: number): void {
    const timers = this.#waiting.get(ms)
    if (timers?.delete(id) && timers.size === 0) this.#waiting.delete(ms)
  }

  isNext(id: number, ms: number): boolean {
    for (const [first, timer] of this.#waiting.get(ms) ?? []) {
      if (timer.deref()?._destroyed === false) return first === id
      this.leave(first, ms)
    }
    return true
  }
}

/** A spec's process has two copies of this module: the preloaded one, and that of Vitest. */
const KEY = Symbol.for('rxraft.spec.time')

/** Deno reads `NODE_OPTIONS` too, but its timers and `hrtime` are built differently. */
export const isNode = !('Deno' in globalThis || 'Bun' in globalThis)

export const time = ((globalThis as { [KEY]?: Time })[KEY] ??= install())

/** From now on, `performance.now()`, `Date.now()` and all timers leave out the time that `lost` adds up. */
export function discount(lost: Lost): void {
  const start = performance.now() - time.real() + lost()
  let latest = 0
  time.lost = lost
  performance.now = () => (latest = Math.max(latest, start + time.real() - lost()))
}

function install(): Time {
  const own: Time = { real: performance.now.bind(performance), lost: () => 0, since: 0 }
  if (!isNode) return own
  const date = Date.now
  let latest = { real: 0, shown: 0 }
  Date.now = () => {
    const real = date()
    const shown = Math.round(real - own.lost() + own.since)
    // Rounding must not turn the clock back, but the host may.
    latest = { real, shown: real < latest.real ? shown : Math.max(shown, latest.shown) }
    return latest.shown
  }
  const setPatientTimeout = (globalThis.setTimeout = patient(setTimeout, own))
  globalThis.setInterval = patient(setInterval, own)
  AbortSignal.timeout = (ms) => {
    const timeout = new AbortController()
    const reason = () =>
      new DOMException('The operation was aborted due to timeout', 'TimeoutError')
    setPatientTimeout(() => timeout.abort(reason()), ms).unref()
    return timeout.signal
  }
  const sleep = timers.setTimeout
  timers.setTimeout = async (ms = 1, value, options) => {
    const due = own.real() - own.lost() + ms
    const result = await sleep(ms, value, options)
    for (let left; (left = due - own.real() + own.lost()) > 1;) await sleep(left, value, options)
    return result
  }
  replaceSocketTimers(setPatientTimeout)
  syncBuiltinESMExports()
  return own
}

/** A socket keeps its timer under a private symbol, and refreshes it with each read and write. */
function replaceSocketTimers(start: typeof setTimeout): void {
  type Internal = Socket & Record<symbol, Timer | undefined> & { _onTimeout(): void }
  const apply = (set: Socket['setTimeout'], socket: Internal, values: [ms: number]): Socket => {
    set.apply(socket, values)
    const key = Object.getOwnPropertySymbols(socket).find((it) => it.description === 'timeout')
    const timer = key && socket[key]
    if (key && timer && timer._idleTimeout > 0) {
      socket[key] = start(() => socket._onTimeout(), timer._idleTimeout).unref() as Timer
      timer.close()
    }
    return socket
  }
  const set = Reflect.get(Socket.prototype, 'setTimeout')
  Socket.prototype.setTimeout = new Proxy(set, { apply })
}

/** Makes timers that wait on for as long as time was lost. They stay the objects of Node.js. */
function patient<T extends object>(original: T, own: Time): T {
  const turns = new Turns()
  let lastId = 0
  const apply = (start: Start, _: unknown, [work, ms = 0, ...values]: Parameters<Start>): Timer => {
    if (typeof work !== 'function' || !(ms > 1)) return start(work, ms, ...values)
    const id = ++lastId
    let [lostBefore, begun] = [own.lost(), own.real()]
    const restart = () => ([lostBefore, begun] = [own.lost(), own.real()])
    const timer = start(() => {
      const lost = own.lost() - lostBefore
      const left = begun + ms + lost - own.real()
      const isEarly = (lost > 0 && left > 0) || !turns.isNext(id, ms)
      timer._repeat = isEarly ? Math.max(1, Math.ceil(left)) : period
      if (isEarly) return turns.join(timer, id, ms)
      turns.leave(id, ms)
      restart()
      work.apply(timer, values)
    }, ms)
    const { _repeat: period, _idleTimeout: delay, refresh } = timer
    timer.refresh = () => {
      turns.leave(id, ms)
      restart()
      if (timer._idleTimeout > 0) timer._idleTimeout = delay
      refresh.call(timer)
      return timer
    }
    return timer
  }
  return new Proxy(original as Start, { apply }) as T
}
