import { finalize, map, of, tap, timeout, type Observable, type Subscription } from 'rxjs'
import { randomName } from '../ambient.ts'
import { ClaimLost } from '../errors.ts'
import { WAITING_FACTOR, type ResultOf, type SessionInfo } from '../protocol.ts'
import { Graces } from './graces.ts'
import type { Link } from './link.ts'
import { Timeouts, type TimeoutSettings } from './timeouts.ts'

/** Observes a lock or a job. The session calls each method at most once. */
export interface ClaimObserver {
  start(): void
  /** The observer releases the claim once its work has ended. */
  lose(error: ClaimLost): void
}

interface Claim {
  readonly observer: ClaimObserver
  state: 'waiting' | 'held' | 'started' | 'lost'
  /** When this process sent the latest command that found the claim in place. */
  confirmedAt: number
}

/** When a command was sent, and the timeout of the session in it. */
export interface Sent {
  readonly sentAt: number
  readonly timeout: number
}

export interface SessionSettings extends TimeoutSettings {
  readonly label: string
  readonly grace: number
}

/** Keeps the claims of this process alive, and finds out when they are lost. Sends nothing while it has none. */
export class ClaimSession {
  readonly graces: Graces
  readonly #timeouts: Timeouts
  readonly id = randomName()
  readonly #claims = new Map<number, Claim>()
  /** Fences that the cluster listed last time, and that this process did not know. */
  #unknownFences = new Set<number>()
  /** Fences whose release is under way. A second release could overtake it, and take its confirmation. */
  readonly #releasing = new Set<number>()
  #timer: Subscription | undefined
  #dueAt = Infinity
  #isRenewing = false
  #needsRenewal = false
  #roundTrip = 0
  /** The timeout that the cluster is known to have. A longer one counts only once a result shows that it has arrived. */
  #knownTimeout: number
  #requests: Subscription | undefined
  /** The count of `Presence.requests` at the latest renewal. */
  #answered = 0

  constructor(
    private readonly link: Link,
    private readonly settings: SessionSettings,
  ) {
    this.graces = new Graces(link, settings.grace)
    this.#timeouts = new Timeouts(settings)
    this.#knownTimeout = this.#timeouts.session
  }

  info(): SessionInfo {
    const { process, server } = this.link.presence
    const { session: timeout, crash: crashTimeout } = this.#currentTimeouts()
    return {
      id: this.id,
      label: this.settings.label,
      timeout,
      origin: server === undefined ? { process, crashTimeout } : { process, server, crashTimeout },
    }
  }

  /** Adds a claim that a command made. */
  track(fence: number, isHeld: boolean, { sentAt, timeout }: Sent, observer: ClaimObserver): void {
    this.#knownTimeout = timeout
    const claim: Claim = { observer, state: 'waiting', confirmedAt: sentAt }
    this.#claims.set(fence, claim)
    if (this.#requests === undefined) this.#listen()
    if (isHeld) this.#confirm(claim, sentAt)
    else this.#renewWithin(this.#timeouts.renewal * WAITING_FACTOR)
  }

  /** Removes a claim that the cluster no longer has. */
  forget(fence: number): void {
    this.#claims.delete(fence)
    if (this.#claims.size > 0) return
    this.#requests?.unsubscribe()
    this.#requests = undefined
    this.#timer?.unsubscribe()
    this.#dueAt = Infinity
  }

  release(fences: readonly number[], onEnd = (): void => undefined): void {
    if (fences.length === 0) return onEnd()
    // If this fails, the claims end with the session.
    this.#release(fences)
      .pipe(finalize(onEnd))
      .subscribe({ error: () => undefined })
  }

  /** Releases a lock, and emits whether the cluster confirms in time that this process held it until now. */
  releaseHeld(fence: number): Observable<boolean> {
    const { link } = this
    // Under the rules of version 0.2, a release has no result.
    const held$ = link.allows('releasedClaimsInResults')
      ? this.#release([fence])
      : link.deliver({ type: 'renew', session: this.info() }).pipe(
          map(({ held }) => held),
          tap(() => this.release([fence])),
        )
    return held$.pipe(
      map((held = []) => held.includes(fence)),
      timeout({ first: this.#offlineTimeout(), scheduler: link.scheduler, with: () => of(false) }),
    )
  }

  #release(fences: readonly number[]): Observable<ResultOf<'release'>> {
    const session = this.info()
    for (const fence of fences) {
      this.forget(fence)
      this.#releasing.add(fence)
    }
    return this.link
      .deliver({ type: 'release', session, fences })
      .pipe(finalize(() => fences.forEach((fence) => this.#releasing.delete(fence))))
  }

  #listen(): void {
    const { presence } = this.link
    this.#requests = presence.requests$.subscribe(() => this.renew())
    if (presence.requests !== this.#answered) this.#renewWithin(0)
  }

  /** Asks the cluster which claims this process has. */
  renew(): void {
    this.#needsRenewal = this.#isRenewing
    if (this.#isRenewing || this.#claims.size === 0) return
    this.#isRenewing = true
    this.#answered = this.link.presence.requests
    const fences = [...this.#claims.keys()]
    const sentAt = this.link.scheduler.now()
    const session = this.info()
    this.link.deliver({ type: 'renew', session }).subscribe({
      next: (result) => {
        this.#knownTimeout = session.timeout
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

  #onRenewed(
    { held, waiting, removed = [] }: ResultOf<'renew'>,
    fences: number[],
    sentAt: number,
  ): void {
    const listed = new Set([...held, ...waiting])
    this.#lose(
      fences.filter((fence) => !listed.has(fence)),
      'the job was removed, or the cluster took this process for dead: see sessionTimeout and crashTimeout',
    )
    // A command whose result was lost leaves claims that nobody would release.
    const unknown = [...listed, ...removed].filter(
      (fence) => !this.#claims.has(fence) && !this.#releasing.has(fence),
    )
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
    if (claim.state === 'started' || claim.state === 'lost') return
    this.#renewWithin(this.#timeouts.renewal)
    const age = this.link.scheduler.now() - sentAt
    const usual = Math.max(this.#timeouts.renewal, 2 * this.#roundTrip)
    claim.state = age <= usual && age < this.#offlineTimeout() ? 'started' : 'held'
    if (claim.state === 'started') claim.observer.start()
    else this.renew()
  }

  #lose(fences: readonly number[], reason: string): void {
    for (const fence of fences) {
      const claim = this.#claims.get(fence)
      if (claim === undefined || claim.state === 'lost') continue
      claim.state = 'lost'
      claim.observer.lose(new ClaimLost(reason))
    }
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
    const oldest = this.link.scheduler.now() + this.#timeouts.renewal - offlineTimeout
    const held = [...this.#claims].filter(([, { state }]) => state !== 'waiting')
    const offline = held.filter(
      ([, { state, confirmedAt }]) => state === 'started' && confirmedAt < oldest,
    )
    this.#dueAt = Infinity
    this.#renewWithin(this.#timeouts.renewal * (held.length > 0 ? 1 : WAITING_FACTOR))
    this.#lose(
      offline.map(([fence]) => fence),
      `the cluster did not answer within the offlineTimeout of ${offlineTimeout} ms`,
    )
    this.renew()
  }

  #offlineTimeout(): number {
    return this.#currentTimeouts().offline(
      this.#knownTimeout,
      this.link.allows('sessionsOutlastElections'),
    )
  }

  #currentTimeouts(): Timeouts {
    const now = this.link.scheduler.now()
    this.#timeouts.notePause(now - this.#dueAt, now)
    return this.#timeouts
  }
}
