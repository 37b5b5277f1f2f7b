import { CHECKS_PER_TIMEOUT } from '../protocol.ts'

export interface TimeoutSettings {
  readonly sessionTimeout?: number | undefined
  readonly offlineTimeout?: number | undefined
  readonly crashTimeout?: number | undefined
}

const SESSION_TIMEOUT = 30_000
const CRASH_TIMEOUT = 250
/** Well before a session of the default length can end. */
const OFFLINE_TIMEOUT = 20_000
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
    const { sessionTimeout, crashTimeout } = settings
    this.#session = sessionTimeout ?? SESSION_TIMEOUT
    this.crash = crashTimeout ?? sessionTimeout ?? CRASH_TIMEOUT
    const renewal = Math.ceil(Math.min(this.#session, this.offline(true)) / CHECKS_PER_TIMEOUT)
    this.renewal = sessionTimeout === undefined ? Math.min(renewal, MAX_RENEWAL_INTERVAL) : renewal
  }

  get session(): number {
    return Math.max(this.#session, this.#extension.ms)
  }

  /** Nobody else can take a job while the cluster is away, so by default it goes on. */
  get abortsJobs(): boolean {
    return this.settings.offlineTimeout !== undefined
  }

  /** Under the rules of version 0.2, an election can end a session after less than half of its timeout. */
  offline(outlastsElections: boolean): number {
    const { sessionTimeout, offlineTimeout } = this.settings
    if (offlineTimeout !== undefined) return offlineTimeout
    if (sessionTimeout === undefined)
      return outlastsElections ? OFFLINE_TIMEOUT : SESSION_TIMEOUT / 4
    return Math.max(MIN_OFFLINE_TIMEOUT, sessionTimeout / 4, this.#extension.ms)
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
