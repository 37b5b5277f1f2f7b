import { createHash } from 'node:crypto'
import { defer, finalize, firstValueFrom, tap, type Observable } from 'rxjs'
import { innerOf } from '../../../lib/boundary/operatorRows.ts'
import { isRaftError, NotLeader, Overloaded } from '../../../lib/protocol/errors.ts'
import { SessionExpired, type Session } from '../../../lib/protocol/requests/sessions.ts'
import type { RaftNode } from '../../../lib/types/node.ts'
import { CHECK_TIMEOUT, type Checks, type Decision, type Refusal } from './checks.ts'
import type { FrameHead } from './requestTable.ts'

/** A connection opens at most this many sessions in `PERIOD` ms. Those that have expired do not count. */
export const MAX_SESSIONS = 16
const PERIOD = 60_000

const MIN_SECRET_BYTES = 16

type Node = Pick<RaftNode<never, never>, 'readIndex' | 'tools'>

/** Opens the sessions of one client, and keeps it out of all others. */
export class ClientSessions {
  /** The log and snapshots contain only this hash of the client's secret. */
  #owner: string | undefined
  /** The latest session that the client has named. Its commands mostly share one. */
  #latest: { readonly session: Session; decision: Decision } | undefined
  #opened: readonly { readonly session: Session; readonly at: number }[] = []
  #opening = 0

  constructor(
    private readonly node: Node,
    private readonly checks: Checks,
  ) {}

  get hasSecret(): boolean {
    return this.#owner !== undefined
  }

  /** Returns what is wrong with the secret. */
  setSecret(secret: Uint8Array): string | undefined {
    if (this.hasSecret) return 'a second secret'
    if (secret.length < MIN_SECRET_BYTES) return `a secret of under ${MIN_SECRET_BYTES} bytes`
    this.#owner = createHash('sha256')
      .update('secret ')
      .update(secret)
      .digest('base64url')
      .slice(0, 22)
    return undefined
  }

  /** Errors with `Overloaded` beyond the limit, and otherwise as `node.session()` does. */
  open(): Observable<Session> {
    const { node, checks } = this
    return defer(() => {
      const since = checks.scheduler.now() - PERIOD
      this.#opened = this.#opened.filter(
        ({ session, at }) => at > since && this.#ownerOf(session) !== undefined,
      )
      if (this.#opened.length + this.#opening >= MAX_SESSIONS)
        throw new Overloaded(`this client has opened ${MAX_SESSIONS} sessions within a minute`)
      this.#opening++
      return node.tools.openSession(this.#owner!).pipe(
        tap((session) => {
          this.#opened = [...this.#opened, { session, at: checks.scheduler.now() }]
        }),
        finalize(() => this.#opening--),
      )
    })
  }

  /** Refuses the session of another as if it had expired, so that a client does not learn which sessions exist. */
  checkOwner(session: Session): Decision {
    if (this.#isLatest(session)) return this.#latest!.decision
    const isKnown = this.#ownerOf(session) !== undefined
    const decision = isKnown ? this.#compare(session) : this.#compareAfterRead(session)
    const latest = (this.#latest = { session, decision })
    if (decision instanceof Promise) {
      void decision.then((refusal) => {
        latest.decision = refusal
        // A read that has failed says nothing about the session.
        if (this.#latest === latest && refusal && !(refusal instanceof SessionExpired))
          this.#latest = undefined
      })
    }
    return decision
  }

  /** Ignores the session of another, whose results a client must not drop. */
  acknowledge({ session, lowest }: FrameHead): void {
    if (this.#isOwn(session)) this.node.tools.acknowledge(session, lowest)
  }

  /** The refusal of a session, if it is known by now. */
  knownRefusal(session: Session): Refusal {
    if (!this.#isLatest(session)) return undefined
    const { decision } = this.#latest!
    if (decision !== undefined) return decision instanceof Promise ? undefined : decision
    // It was the client's own, and may have expired since.
    return this.#ownerOf(session) === undefined ? expired(session) : undefined
  }

  #isLatest({ index, term }: Session): boolean {
    return this.#latest?.session.index === index && this.#latest.session.term === term
  }

  #ownerOf(session: Session): string | undefined {
    return this.node.tools.ownerOf(session)
  }

  #isOwn(session: Session): boolean {
    return this.hasSecret && this.#ownerOf(session) === this.#owner
  }

  #compare(session: Session): Refusal {
    return this.#isOwn(session) ? undefined : expired(session)
  }

  /** A new leader may not have applied the session yet. Nor may a client name one that another is about to open. */
  async #compareAfterRead(session: Session): Promise<Refusal> {
    try {
      await firstValueFrom(innerOf(this.node, 'readIndex')({ timeout: CHECK_TIMEOUT }))
    } catch (error) {
      return isRaftError(error) && error.code !== 'no-state' ? error : new NotLeader(undefined)
    }
    return this.#compare(session)
  }
}

const expired = ({ index }: Session): Refusal => new SessionExpired(index, 'unknown')
