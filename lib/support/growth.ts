// What the gate asks a machine about the data that a command adds. A replay never looks at it.
import type { CommandRules } from './commandRules.ts'

/** For a service, whose commands add data or not by what the state has. */
export interface Growth<S = unknown, C = unknown> {
  /** About the memory that the command would add. 0 for a command that is never refused. */
  addedBy(state: S, command: C): number
  /** About the memory of all that such commands have added. */
  heldIn(state: S): number
}

/** For the store, which has a flag, errors and log lines of its own. */
export interface OwnLimit {
  /** Bytes of heap and buffers at which the server is full, in place of its container's limit. */
  readonly maxMemory: number | undefined
  /** Stands in for `NoSpace`. */
  refusal(server: string): Error
  /** The text of `memory-high`. */
  warning(): string
}

export interface Growing {
  readonly growth?: Growth | undefined
  readonly ownLimit?: OwnLimit | undefined
}

/** Whether any command is declared with `grows`. */
export const declaresGrowth = ({ types, parts }: CommandRules): boolean =>
  [...(types?.values() ?? [])].some(({ grows }) => grows) ||
  [...(parts?.values() ?? [])].some(declaresGrowth)
