import { memoryOfValue } from '../../lib/codec/memory.ts'
import { findRule, rulesOf, type CommandRules } from '../../lib/support/commandRules.ts'
import { declaresGrowth, type Growing, type OwnLimit } from '../../lib/support/growth.ts'
import type { MachineDriver } from '../machines/driver.ts'

/** A row's place in its table, or a job that the command enqueues. */
const ENTRY_BYTES = 1024

/** What the commands of a machine add to its state. */
export class DataOfMachine {
  #rules: CommandRules | undefined
  #declares = false

  constructor(
    private readonly machine: Growing & { readonly initial?: unknown },
    private readonly driver: Pick<MachineDriver<never, unknown>, 'reducer'>,
  ) {}

  /** Whether a command is declared with `grows`. A machine in a thread knows that once it is open. */
  get declares(): boolean {
    const rules = rulesOf(this.machine)
    if (rules !== this.#rules) this.#declares = rules !== undefined && declaresGrowth(rules)
    this.#rules = rules
    return this.#declares
  }

  /** A database keeps its rows on disk. */
  get isInHeap(): boolean {
    return this.driver.reducer !== undefined
  }

  /** About the memory that a command with `grows` adds, and 0 for any other. */
  declaredBy(command: unknown): number {
    if (!this.declares || findRule(this.#rules!, command)?.grows !== true) return 0
    return ENTRY_BYTES + (memoryOfValue(command) || 0)
  }

  /** About the memory that a command adds to a service. */
  addedBy(command: unknown): number {
    const { growth } = this.machine
    if (growth === undefined) return 0
    try {
      // A restore may have dropped the state. All data is new then, and the gate waits before it refuses.
      return growth.addedBy(this.driver.reducer!.view().state ?? this.machine.initial, command)
    } catch {
      // A malformed command gets its error from the machine.
      return 0
    }
  }

  get ownLimit(): OwnLimit | undefined {
    return this.machine.ownLimit
  }

  /** Whether commands are declared with `grows`, or the services hold these bytes. */
  canRefuse(bytes: number): boolean {
    if (this.driver.reducer?.isDropped() === true) return true
    const { growth } = this.machine
    return this.declares || (growth?.heldIn(this.driver.reducer!.view().state) ?? 0) >= bytes
  }
}
