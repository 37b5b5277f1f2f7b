import { NotLeader, Overloaded, RaftError, Stopped } from '../../../lib/protocol/errors.ts'
import type {
  RequestHeader,
  Session,
  SessionLimits,
} from '../../../lib/protocol/requests/sessions.ts'
import { SessionWindow, type SequenceOwner } from '../../../lib/protocol/requests/sessionWindow.ts'
import type { SubmitObserver } from '../../../lib/types/node.ts'

/** A request id in use. */
export interface RequestIdLease {
  /**
   * Calls `propose` with the id, at once or when the session is in the log. Calls `fail` if the session could not be
   * opened.
   */
  readonly use: (propose: (request: RequestHeader) => void, fail: (error: Error) => void) => void
  /** The result is known, or no attempt took effect: no attempt will use the id again. */
  readonly release: () => void
  readonly onSessionExpired: () => void
}

/**
 * Gives each proposal of a node a request id, in a session of the node. The first proposal opens the session, and so
 * does the first one after it has expired.
 *
 * Proposals wait until the session is in the log, not until it is committed. They follow it in the same log, so the
 * session is committed if they are, and it costs no round trip.
 */
export class RequestIds {
  /** Commands that failed with `Overloaded` before the reducer saw them. */
  overloaded = 0
  #session: NodeSession | undefined

  constructor(
    private readonly limits: SessionLimits,
    private readonly openSession: (
      limits: SessionLimits,
      observer: SubmitObserver<Session>,
    ) => void,
  ) {}

  allocate(owner: SequenceOwner): RequestIdLease | Overloaded {
    const session = this.#currentSession()
    const sequence = session.allocate(owner)
    if (sequence < 0) {
      this.overloaded++
      return new Overloaded(`${this.limits.results} proposals wait already: try again later`)
    }
    return {
      use: (propose, fail) =>
        session.whenOpened(
          (id) => propose({ session: id, sequence, lowest: session.lowest }),
          fail,
        ),
      release: () => session.release(sequence),
      onSessionExpired: () => this.#forgetSession(session),
    }
  }

  #currentSession(): NodeSession {
    if (this.#session !== undefined) return this.#session
    const session = new NodeSession(this.limits.results)
    this.#session = session
    this.openSession(this.limits, {
      queued: (index, term) => session.onOpened({ index, term }),
      applied: () => undefined,
      failed: (error) => {
        this.#forgetSession(session)
        // Proposals that wait for the session were not proposed, even if the outcome of the session is unknown.
        session.fail(asWithoutEffect(error))
      },
    })
    return session
  }

  #forgetSession(session: NodeSession): void {
    if (this.#session === session) this.#session = undefined
  }
}

function asWithoutEffect(error: Error): Error {
  if (!(error instanceof RaftError) || error.outcome === 'none') return error
  return error instanceof Stopped
    ? new Stopped('none', { cause: error.cause })
    : new NotLeader(undefined)
}

type OpeningObserver = readonly [opened: (session: Session) => void, fail: (error: Error) => void]

class NodeSession extends SessionWindow {
  #id: Session | undefined
  #error: Error | undefined
  #waiting: OpeningObserver[] = []

  whenOpened(...observer: OpeningObserver): void {
    const [opened, fail] = observer
    if (this.#id !== undefined) opened(this.#id)
    else if (this.#error !== undefined) fail(this.#error)
    else this.#waiting.push(observer)
  }

  onOpened(id: Session): void {
    this.#id = id
    for (const [opened] of this.#waiting.splice(0)) opened(id)
  }

  fail(error: Error): void {
    this.#error = error
    for (const [, fail] of this.#waiting.splice(0)) fail(error)
  }
}
