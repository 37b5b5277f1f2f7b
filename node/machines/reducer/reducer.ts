import type { Machine, NestedCommit } from '../../../lib/types/machine.ts'
import { isStateAlone } from './stateAlone.ts'

/** What a reducer returns. `combine` adds the commands that it has applied within this one. */
export type Reduced<S, R> = readonly [S, R] & {
  readonly nested?: readonly NestedCommit[]
  /** The reducer seems to have returned its new state in place of the pair. */
  readonly isStateAlone?: true
}

export type Reducer<S, C, R> = Machine<S, C, R>['apply']

/** Returns the machine's `apply`, which then explains its mistake if it does not return `[state, result]`. */
export const reducerOf =
  <S, C, R>(machine: Pick<Machine<S, C, R>, 'apply'>): Reducer<S, C, R> =>
  (state, command, context) => {
    const returned: unknown = machine.apply(state, command, context)
    if (!Array.isArray(returned)) check(returned)
    else if (Array.isArray(state) && isStateAlone(state, returned))
      return Object.assign([returned[0] as S, returned[1] as R] as const, { isStateAlone: true })
    return returned as readonly [S, R]
  }

function check(returned: unknown): void {
  const { then, [Symbol.iterator]: iterate } = Object(returned) as Partial<
    PromiseLike<unknown> & Iterable<unknown>
  >
  if (typeof then === 'function') {
    // Its rejection would end the process, and again at each replay of this command.
    if (returned instanceof Promise) returned.catch(() => undefined)
    throw new TypeError(
      'apply is async, but must return [state, result] at once: do slow work before you propose the command, and put its result into the command',
    )
  }
  if (typeof iterate !== 'function') {
    throw new TypeError(`apply returned ${String(returned)} instead of [state, result]`)
  }
}
