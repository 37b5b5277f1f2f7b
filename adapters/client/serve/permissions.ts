import { asAsked } from '../../../node/machines/asAsked.ts'
import type { Caller } from './allow.ts'
import type { Checks, Decision, Refusal } from './checks.ts'
import type { ClientSessions } from './clientSessions.ts'
import type { Unchecked } from './decodePiece.ts'
import type { GuardedRequest } from './requestTable.ts'

/** A request that its checks have passed. Only this file can make one, and only its value reaches the node. */
class Passed {
  readonly #value: unknown
  #kept: (() => unknown) | undefined

  constructor(
    readonly request: GuardedRequest,
    value: unknown,
    /** Whether a check of the application has had the value, and may still have it. */
    readonly isWritable: boolean,
  ) {
    this.#value = value
  }

  /** The command, query or topic as its check has left it. */
  get value(): unknown {
    return this.#kept === undefined ? this.#value : this.#kept()
  }

  /** The value in the bytes of the client, unless those may lack what a check has written. */
  get encoded(): Uint8Array | undefined {
    return this.isWritable ? undefined : this.request.bytes
  }

  /** Call it before the request waits, so that a check which has kept the value cannot change it meanwhile. */
  keep(): this {
    try {
      if (this.isWritable) this.#kept ??= asAsked(this.#value, 'kept')
    } catch {
      // The codec or the handler reports a value that cannot be read.
    }
    return this
  }
}

export type { Passed }

export type Verdict = Passed | NonNullable<Refusal>

/** The promise never rejects. */
export type Ruling = Verdict | Promise<Verdict>

export const isPassed = (ruling: Ruling): ruling is Passed => ruling instanceof Passed

/** The one place that decides whether a client gets what it asks for. Makes a promise only if a step has to wait. */
export class Permissions {
  constructor(
    private readonly checks: Checks,
    private readonly sessions: ClientSessions,
    private readonly caller: Caller,
  ) {}

  /** `first` has passed with the same bytes, as the command for which a session was opened. */
  decide(request: GuardedRequest, { draft }: Unchecked, first?: Passed): Ruling {
    if (first !== undefined) return this.#checkOwner(request, first.value)
    const decision = this.#ask(request, draft)
    return decision instanceof Promise
      ? decision.then((refusal) => refusal ?? this.#checkOwner(request, draft))
      : (decision ?? this.#checkOwner(request, draft))
  }

  #ask({ row }: GuardedRequest, draft: unknown): Decision {
    if (row.needs === 'commits') return this.checks.ask(row.needs, this.caller)
    return this.checks.ask(row.needs, draft, this.caller)
  }

  #checkOwner(request: GuardedRequest, value: unknown): Ruling {
    const { type, row, head } = request
    const passed = new Passed(
      request,
      value,
      this.checks.policy.mayWrite && row.needs !== 'commits',
    )
    const decision = type === 'propose' ? this.sessions.checkOwner(head.session) : undefined
    if (!(decision instanceof Promise)) return decision ?? passed
    passed.keep()
    return decision.then((refusal) => refusal ?? passed)
  }
}
