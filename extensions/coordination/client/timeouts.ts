import { CHECKS_PER_TIMEOUT } from '../protocol.ts'

export interface TimeoutSettings {
  readonly sessionTimeout?: number | undefined
  readonly offlineTimeout?: number | undefined
  readonly crashTimeout?: number | undefined
}

const SESSION_TIMEOUT = 30_000
const CRASH_TIMEOUT = 250
/** A session can end a check and a half early, which leaves at least 0.7 of its timeout. */
const SAFE_SHARE = 2 / 3
/** Longer than several elections. */
const MIN_OFFLINE_TIMEOUT = 3000
const MAX_RENEWAL_INTERVAL = 2500
/** After a pause, the session is longer by twice its length: for a minute, and up to this many ms. */
const MAX_EXTENDED_TIMEOUT = { given: 30_000, usual: 300_000 }
const EXTENSION_PERIOD = 60_000

/** The timeouts of a session, in ms. */
export class Timeouts {
  readonly crash: number
  readonly renewal: number
  readonly #session: number
  #extension = { ms: 0, until: 0 }

  constructor(private readonly settings: TimeoutSettings) {
    const { sessionTimeout, crashTimeout, offlineTimeout } = settings
    this.#session = sessionTimeout ?? SESSION_TIMEOUT
    this.crash = crashTimeout ?? sessionTimeout ?? CRASH_TIMEOUT
    const span = offlineTimeout ?? Math.max(MIN_OFFLINE_TIMEOUT, this.#session / 4)
    const renewal = Math.ceil(Math.min(this.#session, span) / CHECKS_PER_TIMEOUT)
    const usual = Math.min(
      Math.ceil((offlineTimeout ?? Infinity) / CHECKS_PER_TIMEOUT),
      MAX_RENEWAL_INTERVAL,
    )
    this.renewal = sessionTimeout === undefined ? usual : renewal
  }

  get session(): number {
    return Math.max(this.#session, this.#extension.ms)
  }

  /**
   * How long work may go on after a command that named this `timeout` was sent. Under the rules of version 0.2, an
   * election can end a session after less than half of it.
   */
  offline(timeout: number, outlastsElections: boolean): number {
    // A later command may have arrived, with a timeout that is short again.
    const shortest = Math.min(timeout, this.session)
    const safe = Math.floor(shortest * (outlastsElections ? SAFE_SHARE : 1 / 4))
    return this.settings.offlineTimeout ?? Math.max(MIN_OFFLINE_TIMEOUT, safe)
  }

  /** Work that blocked the event loop will do so again, and would never finish within the usual timeout. */
  notePause(pause: number, now: number): void {
    if (now >= this.#extension.until) this.#extension.ms = 0
    if (pause < this.#session / 2) return
    const most =
      MAX_EXTENDED_TIMEOUT[this.settings.sessionTimeout === undefined ? 'usual' : 'given']
    const ms = Math.max(this.#extension.ms, Math.min(this.#session + 2 * Math.ceil(pause), most))
    this.#extension = { ms, until: now + ms + EXTENSION_PERIOD }
  }
}
