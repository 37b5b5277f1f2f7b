import type { Caller, RequestKind } from './allow.ts'
import type { Checks, Decision } from './checks.ts'
import type { ClientSessions } from './clientSessions.ts'
import type { ClientRequest } from './requestTable.ts'

type Step = (request: ClientRequest, kind: RequestKind) => Decision

/** The one place that decides whether a client gets what it asks for. */
export class Permissions {
  readonly #steps: readonly Step[] = [
    (request, kind) => this.#checkRelease(request, kind),
    (request, kind) => this.#checkKind(request, kind),
    ({ type, head }) => (type === 'propose' ? this.sessions.checkOwner(head.session) : undefined),
  ]

  constructor(
    private readonly checks: Checks,
    private readonly sessions: ClientSessions,
    private readonly caller: Caller,
  ) {}

  /** Goes through the steps from `first` on, until one refuses. Makes a promise only if a step has to wait. */
  decide(request: ClientRequest, first = 0): Decision {
    const kind = request.row.needs
    if (kind === 'nothing') return undefined
    for (let step = first; step < this.#steps.length; step++) {
      const decision = this.#steps[step]!(request, kind)
      if (decision instanceof Promise)
        return decision.then((refusal) => refusal ?? this.decide(request, step + 1))
      if (decision !== undefined) return decision
    }
    return undefined
  }

  #checkRelease({ type }: ClientRequest, kind: RequestKind): Decision {
    const isOld = !this.sessions.hasSecret || type === 'session'
    return isOld ? this.checks.ask('oldClient', kind, this.caller) : undefined
  }

  #checkKind(request: ClientRequest, kind: RequestKind): Decision {
    if (kind === 'commits') return this.checks.ask(kind, this.caller)
    // An old client shows no command yet.
    if (request.type === 'session' || request.isChecked) return undefined
    return this.checks.ask(kind, request.value, this.caller)
  }
}
