import type { CommandFailed } from '../protocol/errors.ts'
import { codeOf } from '../protocol/errors/raftError.ts'

/** Keeps the results of a node's calls from the application until its selectors have emitted their state. */
export interface Hold {
  /** Whether a result of this moment has to wait. */
  readonly isOn: boolean
  /** Calls `deliver` at once, or after the selectors and all earlier results. */
  pass<T>(deliver: (value: T) => void, value: T): void
  /** Calls `submit`, so that a result which comes later passes this hold. */
  submit(submit: (...values: unknown[]) => unknown, values: readonly unknown[]): unknown
}

/** Whether an error is the result of a command in the log. Others, such as a refusal or a timeout, must not be late. */
export const isResult = (error: unknown): boolean =>
  codeOf(error) === 'command-failed' && (error as CommandFailed).index > 0

/** Whether the options of a read allow an old state, so that no caller can count on the selectors. */
export function allowsOldState(options: unknown): boolean {
  const { consistency } = Object(options) as { consistency?: unknown }
  return consistency === 'stale' || 'within' in Object(consistency)
}
