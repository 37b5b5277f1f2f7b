import type { Codec } from '../../../lib/codec.ts'
import { fixWithKey, QUERY, type Fixed } from '../../../lib/codec/request.ts'
import type { Refusal } from './checks.ts'
import { Unchecked } from './decodePiece.ts'
import { isPassed, type Passed, type Permissions, type Verdict } from './permissions.ts'
import { NO_BYTES, type GuardedRequest } from './requestTable.ts'

/** `changed`: the check has passed a query that a handler may tell from the one before. */
export type Recheck = 'same' | 'changed' | NonNullable<Refusal>

/** The query or topic of a stream, whose check runs again before each batch. It takes only what has passed. */
export class CheckedStream {
  readonly #request: GuardedRequest
  readonly #isWritable: boolean
  #query: Fixed<unknown>

  constructor(
    passed: Passed,
    private readonly permissions: Permissions,
    private readonly codec: Codec<unknown>,
  ) {
    const { request, value } = passed
    const isWritable = (this.#isWritable = permissions.mayWrite(request))
    this.#request = isWritable ? request : { ...request, bytes: NO_BYTES }
    this.#query = isWritable ? fixWithKey(value, QUERY) : { key: '', value }
  }

  /** The query as the latest check that has passed it has left it. A running check does not change that. */
  get value(): unknown {
    return this.#query.value
  }

  /** Each check gets the query as the client sent it, or one that adds a prefix would add it twice. */
  check(): Recheck | Promise<Recheck> {
    const request = this.#request
    const draft = this.#isWritable ? this.codec.decode(new Uint8Array(request.bytes)) : this.value
    const ruling = this.permissions.decide(request, new Unchecked(draft))
    return ruling instanceof Promise ? ruling.then((it) => this.#take(it)) : this.#take(ruling)
  }

  #take(verdict: Verdict): Recheck {
    if (!isPassed(verdict)) return verdict
    if (!this.#isWritable) return 'same'
    const next = fixWithKey(verdict.value, QUERY)
    if (next.key === this.#query.key) return 'same'
    this.#query = next
    return 'changed'
  }
}
