import type { Inputs } from './inputs.ts'

/** Something that must pass before a release. */
export type Check = Command | Specs

export interface Command {
  readonly name: string
  /** A line for `sh`. It may keep its progress in the file `$PROGRESS`, which outlasts an interruption. */
  readonly command: string
  /** Hashes all that the command can read. */
  readonly inputs: (inputs: Inputs) => string
  /** Whether its output is shown with the table. */
  readonly isReport?: boolean
}

/** Each of these files has its own outcome. */
export interface Specs {
  readonly name: string
  readonly specs: readonly string[]
  /** Runs only the tests with this tag. */
  readonly tag?: string
}
