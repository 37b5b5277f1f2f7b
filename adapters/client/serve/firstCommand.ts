import { Subscription } from 'rxjs'
import type { Checks } from './checks.ts'
import type { RequestMemory } from './requestMemory.ts'
import type { ClientRequest } from './requestTable.ts'

/**
 * Keeps the command for which a session was opened, until the client sends it again in that session. A check may
 * count its calls, so it must not see that command twice.
 */
export class FirstCommand {
  #request: ClientRequest | undefined
  #keeping = Subscription.EMPTY

  constructor(
    private readonly checks: Checks,
    private readonly memory: RequestMemory,
  ) {}

  get isKept(): boolean {
    return this.#request !== undefined
  }

  /** Call it while the memory of the request still counts. */
  keep(request: ClientRequest): void {
    this.drop()
    this.#request = request
    this.#keeping = new Subscription(this.memory.hold(request.id))
    this.#keeping.add(this.checks.afterTimeout(() => this.drop()))
  }

  /** Returns the checked request that this one repeats. Only the next command can repeat it. */
  takeFor({ type, row, bytes }: ClientRequest): ClientRequest | undefined {
    const first = this.#request
    if (first === undefined || row.piece !== 'command') return undefined
    this.drop()
    return type === 'propose' && Buffer.compare(first.bytes, bytes) === 0 ? first : undefined
  }

  drop(): void {
    this.#request = undefined
    this.#keeping.unsubscribe()
  }
}
