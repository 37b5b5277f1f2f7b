import type { Subscription } from 'rxjs'
import { ClaimLost } from '../errors.ts'
import { CHECKS_PER_TIMEOUT, WAITING_FACTOR, type ResultOf, type SessionInfo } from '../protocol.ts'
import type { Link } from './link.ts'

/** Longer than several elections. */
const OFFLINE_TIMEOUT = 3000
/** After a pause, the timeouts are longer by twice its length: for a minute, and up to this many ms. */
const MAX_EXTENDED_TIMEOUT = 30_000
const EXTENSION_PERIOD = 60_000

/** Observes a lock or a job. The session calls each method at most once. */
export interface ClaimObserver {
  start(): void
  lose(error: ClaimLost): void
}

interface Claim {
  readonly observer: ClaimObserver
  state: 'waiting' | 'held' | 'started'
  /** When this process sent the latest command that found the claim in place. */
  confirmedAt: number
}

export interface SessionSettings {
  readonly label: string
  readonly sessionTimeout: number
  readonly offlineTimeout: number | undefined
}

/** Keeps the claims of this process alive, and finds out when they are lost. Sends nothing while it has none. */
export class Session {
  readonly #id = crypto
    .getRandomValues(new Uint32Array(4))
    .reduce((id, n) => id + n.toString(36), '')
  readonly #claims = new Map<number, Claim>()
  /** Fences that the cluster listed last time, and that this process did not know. */
  #unknownFences = new Set<number>()
  #timer: Subscription | undefined
  #dueAt = Infinity
  #isRenewing = false
  #needsRenewal = false
  #roundTrip = 0
  #extension = { ms: 0, until: 0 }

  constructor(
    private readonly link: Link,
    private readonly settings: SessionSettings,
  ) {}

  info(): SessionInfo {
    const { label, sessionTimeout } = this.settings
    const timeout = Math.max(sessionTimeout, this.#extendedTimeout())
    return { id: this.#id, label, timeout }
  }

  /** Adds a claim that a command made. `sentAt` is the time at which the command was sent. */
  track(fence: number, isHeld: boolean, sentAt: number, observer: ClaimObserver): void {
    const claim: Claim = { observer, state: 'waiting', confirmedAt: sentAt }
    this.#claims.set(fence, claim)
    if (isHeld) this.#confirm(claim, sentAt)
    else this.#renewWithin(this.#interval() * WAITING_FACTOR)
  }

  /** Removes a claim that the cluster no longer has. */
  forget(fence: number): void {
    this.#claims.delete(fence)
    if (this.#claims.size > 0) return
    this.#timer?.unsubscribe()
    this.#dueAt = Infinity
  }

  release(fences: readonly number[]): void {
    if (fences.length === 0) return
    const session = this.info()
    for (const fence of fences) this.forget(fence)
    // If this fails, the claims end with the session.
    this.link.deliver({ type: 'release', session, fences }).subscribe({ error: () => undefined })
  }

  /** Asks the cluster which claims this process has. */
  renew(): void {
    this.#needsRenewal = this.#isRenewing
    if (this.#isRenewing || this.#claims.size === 0) return
    this.#isRenewing = true
    const fences = [...this.#claims.keys()]
    const sentAt = this.link.scheduler.now()
    this.link.deliver({ type: 'renew', session: this.info() }).subscribe({
      next: (result) => {
        const roundTrip = this.link.scheduler.now() - sentAt
        this.#onRenewed(result, fences, sentAt)
        this.#roundTrip = roundTrip
        this.#isRenewing = false
        if (this.#needsRenewal) this.renew()
      },
      error: (cause: unknown) => {
        this.#isRenewing = false
        this.#lose([...this.#claims.keys()], `the session cannot be renewed: ${String(cause)}`)
      },
    })
  }

  #onRenewed({ held, waiting }: ResultOf<'renew'>, fences: number[], sentAt: number): void {
    const listed = new Set([...held, ...waiting])
    this.#lose(
      fences.filter((fence) => !listed.has(fence)),
      'the job was removed, or this process did not renew its session within sessionTimeout',
    )
    // A command whose result was lost leaves claims that nobody would release.
    const unknown = [...listed].filter((fence) => !this.#claims.has(fence))
    this.release(unknown.filter((fence) => this.#unknownFences.has(fence)))
    this.#unknownFences = new Set(unknown)
    for (const fence of held) {
      const claim = this.#claims.get(fence)
      if (claim !== undefined) this.#confirm(claim, sentAt)
    }
  }

  /** A result that took unusually long may name a claim that is over: ask again before the work starts. */
  #confirm(claim: Claim, sentAt: number): void {
    claim.confirmedAt = sentAt
    if (claim.state === 'started') return
    this.#renewWithin(this.#interval())
    const age = this.link.scheduler.now() - sentAt
    const usual = Math.max(this.#interval(), 2 * this.#roundTrip)
    claim.state = age <= usual && age < this.#offlineTimeout() ? 'started' : 'held'
    if (claim.state === 'started') claim.observer.start()
    else this.renew()
  }

  #lose(fences: readonly number[], reason: string): void {
    const lost = fences.filter((fence) => this.#claims.has(fence))
    const claims = lost.map((fence) => this.#claims.get(fence)!)
    this.release(lost)
    for (const { observer } of claims) observer.lose(new ClaimLost(reason))
  }

  #renewWithin(delay: number): void {
    const { scheduler } = this.link
    const dueAt = scheduler.now() + delay
    if (dueAt >= this.#dueAt) return
    this.#timer?.unsubscribe()
    this.#dueAt = dueAt
    this.#timer = scheduler.schedule(() => this.#onTimer(), delay)
  }

  #onTimer(): void {
    const offlineTimeout = this.#offlineTimeout()
    // The next timer would come too late for these.
    const oldest = this.link.scheduler.now() + this.#interval() - offlineTimeout
    const held = [...this.#claims].filter(([, { state }]) => state !== 'waiting')
    const offline = held.filter(
      ([, claim]) => claim.state === 'started' && claim.confirmedAt < oldest,
    )
    this.#dueAt = Infinity
    this.#renewWithin(this.#interval() * (held.length > 0 ? 1 : WAITING_FACTOR))
    this.#lose(
      offline.map(([fence]) => fence),
      `the cluster did not answer within the offlineTimeout of ${offlineTimeout} ms`,
    )
    this.renew()
  }

  #interval(): number {
    const { sessionTimeout, offlineTimeout = Math.max(OFFLINE_TIMEOUT, sessionTimeout / 4) } =
      this.settings
    return Math.ceil(Math.min(sessionTimeout, offlineTimeout) / CHECKS_PER_TIMEOUT)
  }

  #offlineTimeout(): number {
    const { sessionTimeout, offlineTimeout } = this.settings
    const extended = this.#extendedTimeout()
    return offlineTimeout ?? Math.max(OFFLINE_TIMEOUT, sessionTimeout / 4, extended)
  }

  /** Work that blocked the event loop will do so again, and would never finish within the usual timeout. */
  #extendedTimeout(): number {
    const { sessionTimeout } = this.settings
    const now = this.link.scheduler.now()
    const pause = now - this.#dueAt
    const present = now < this.#extension.until ? this.#extension.ms : 0
    if (pause < sessionTimeout / 2) return present
    const ms = Math.max(
      present,
      Math.min(sessionTimeout + 2 * Math.ceil(pause), MAX_EXTENDED_TIMEOUT),
    )
    this.#extension = { ms, until: now + ms + EXTENSION_PERIOD }
    return ms
  }
}
