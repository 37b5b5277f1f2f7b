// What the gate asks a machine about the data that a command adds. A replay never looks at it.
import type { CommandRules } from './commandRules.ts'

/** For a service, whose commands add data or not by what the state has. */
export interface Growth<S = unknown, C = unknown> {
  /** About the memory that the command would add. 0 for a command that is never refused. */
  addedBy(state: S, command: C): number
  /** About the memory of all that such commands have added. */
  heldIn(state: S): number
}

export interface Growing {
  readonly growth?: Growth | undefined
}

/** Whether any command is declared with `grows`. */
export const declaresGrowth = ({ types, parts }: CommandRules): boolean =>
  [...(types?.values() ?? [])].some(({ grows }) => grows) ||
  [...(parts?.values() ?? [])].some(declaresGrowth)
