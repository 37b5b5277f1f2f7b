import { isDefaultCodec, type Codec } from '../../../lib/codec.ts'
import { withinHeap } from '../../../lib/codec/heap.ts'
import { COMMAND, fix, QUERY } from '../../../lib/codec/request.ts'
import type { Caller } from './allow.ts'
import type { Checks, Decision, Refusal } from './checks.ts'
import type { ClientSessions } from './clientSessions.ts'
import type { Unchecked } from './decodePiece.ts'
import type { GuardedRequest } from './requestTable.ts'

/** A request that its checks have passed. Only this file can make one, and only its value reaches the node. */
class Passed {
  constructor(
    readonly request: GuardedRequest,
    /** The command, query or topic as its check has left it. The check has no way to change it any more. */
    readonly value: unknown,
    /** The bytes of a command, if they are known. */
    readonly encoded?: Uint8Array,
  ) {}
}

/** A client sends no class and no proxy, so a check has written it. A handler must not take a copy for the original. */
const CHECKED = {
  query: { ...QUERY, isExact: true },
  watch: { ...QUERY, name: 'topic', isExact: true },
} as const

const fixCommand = (command: unknown): unknown => fix(command, COMMAND)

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
    private readonly codec: Codec<unknown>,
  ) {}

  /** Whether a check can write into the value that it gets. */
  mayWrite({ row }: GuardedRequest): boolean {
    return this.checks.policy.mayWrite && row.needs !== 'commits'
  }

  /** `first` has passed with the same bytes, as the command for which a session was opened. */
  decide(request: GuardedRequest, { draft }: Unchecked, first?: Passed): Ruling {
    if (first !== undefined)
      return this.#checkOwner(new Passed(request, first.value, first.encoded))
    const decision = this.#ask(request, draft)
    return decision instanceof Promise
      ? decision.then((refusal) => refusal ?? this.#pass(request, draft))
      : (decision ?? this.#pass(request, draft))
  }

  #ask({ row }: GuardedRequest, draft: unknown): Decision {
    if (row.needs === 'commits') return this.checks.ask(row.needs, this.caller)
    return this.checks.ask(row.needs, draft, this.caller)
  }

  #pass(request: GuardedRequest, draft: unknown): Ruling {
    let passed: Passed
    try {
      passed = this.#fix(request, draft)
    } catch (error) {
      return this.checks.hasWrittenUnfit(request.row.needs, error)
    }
    return this.#checkOwner(passed)
  }

  #fix(request: GuardedRequest, draft: unknown): Passed {
    const { needs } = request.row
    if (needs === 'commits' || !this.mayWrite(request))
      return new Passed(request, draft, request.bytes)
    if (needs !== 'command') return new Passed(request, fix(draft, CHECKED[needs]))
    const { codec } = this
    if (isDefaultCodec(codec)) return new Passed(request, withinHeap(fixCommand, draft))
    const bytes = new Uint8Array(withinHeap((it) => codec.encode(it), draft))
    return new Passed(request, codec.decode(new Uint8Array(bytes)), bytes)
  }

  #checkOwner(passed: Passed): Ruling {
    const { type, head } = passed.request
    const decision = type === 'propose' ? this.sessions.checkOwner(head.session) : undefined
    return decision instanceof Promise
      ? decision.then((refusal) => refusal ?? passed)
      : (decision ?? passed)
  }
}
