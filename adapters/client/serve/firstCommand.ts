import { Subscription } from 'rxjs'
import type { Checks } from './checks.ts'
import type { Passed } from './permissions.ts'
import type { RequestMemory } from './requestMemory.ts'
import type { ClientRequest } from './requestTable.ts'

/**
 * Keeps the command for which a session was opened, until the client sends it again in that session. A check may
 * count its calls, so it must not see that command twice.
 */
export class FirstCommand {
  #passed: Passed | undefined
  #keeping = Subscription.EMPTY

  constructor(
    private readonly checks: Checks,
    private readonly memory: RequestMemory,
  ) {}

  get isKept(): boolean {
    return this.#passed !== undefined
  }

  /** Call it while the memory of the request still counts. */
  keep(passed: Passed): void {
    this.drop()
    this.#passed = passed
    this.#keeping = new Subscription(this.memory.hold(passed.request.id))
    this.#keeping.add(this.checks.afterTimeout(() => this.drop()))
  }

  /** Returns the checked request that this one repeats. Only the next command can repeat it. */
  takeFor({ type, row, bytes }: ClientRequest): Passed | undefined {
    const first = this.#passed
    if (first === undefined || row.piece !== 'command') return undefined
    this.drop()
    return type === 'propose' && Buffer.compare(first.request.bytes, bytes) === 0
      ? first
      : undefined
  }

  drop(): void {
    this.#passed = undefined
    this.#keeping.unsubscribe()
  }
}
