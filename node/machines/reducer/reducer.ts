import { allows } from '../../../lib/protocol/additions/levels/levels.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import { copyState } from '../../../lib/support/copyState.ts'
import { entryLevel } from '../../../lib/support/entryLevel.ts'
import type { CommandRules } from '../../../lib/support/commandRules.ts'
import { callsSloppyWriter, hasSloppyCode } from '../../../lib/support/sloppyCode.ts'
import type { Machine, NestedCommit } from '../../../lib/types/machine.ts'
import { withStamp } from './clock.ts'
import { writesTo } from './writeGuard.ts'

/** What a reducer returns. `combine` adds the commands that it has applied within this one. */
export type Reduced<S, R> = readonly [S, R] & { readonly nested?: readonly NestedCommit[] }

export type Reducer<S, C, R> = Machine<S, C, R>['apply']

/** Whether the entry that is being applied has a frozen state, and needs a pair. An older one replays as it ran. */
export const isFrozenEntry = (): boolean => allows(entryLevel(), 'frozenStates')

/** Returns the machine's `apply`, which then explains its mistake if it does not return `[state, result]`. */
export const reducerOf =
  <S, C, R>(machine: Pick<Machine<S, C, R>, 'apply'>): Reducer<S, C, R> =>
  (state, command, context) => {
    const returned: unknown = machine.apply(state, command, context)
    if (!Array.isArray(returned) || returned.length !== 2) check(returned)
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
  if (!isFrozenEntry()) return
  const kind = Array.isArray(returned) ? `a list of ${returned.length}` : 'another collection'
  throw new TypeError(
    `apply returned ${kind} instead of [state, result]: return a pair, as in [[...items, item], 'ok']`,
  )
}

const IN_PLACE =
  'apply changes the state in place, and the state is read-only. Return a copy with the change, such as { ...state, count: state.count + 1 }, [...items, item], items.toSorted() or new Map(rows).set(key, row)'

/** The texts of V8 and JavaScriptCore, of the state's maps and sets, and the one above. */
const FROZEN =
  /read only property|readonly property|not extensible|(cannot|unable to) delete property|the state is read-only/i

/** Whether the error comes from changing a frozen object. */
export const isFrozenError = (error: unknown): boolean =>
  isInstance(error, TypeError) && FROZEN.test(error.message)

const NO_CLOCK =
  'the context has no timers: give the machine `clock: true`, or correct the call of `after` or `cancel`'

const lacksTimers = (error: unknown): boolean =>
  isInstance(error, TypeError) && /^(\w+\.)?(after|cancel) is not a function/.test(error.message)

interface Written {
  readonly apply?: unknown
  readonly parts?: Readonly<Record<string, Written>>
  readonly commandRules?: CommandRules
}

export const maySloppilyWrite = ({ apply, parts, commandRules }: Written): boolean =>
  parts === undefined
    ? commandRules?.types
      ? [...commandRules.types.values()].some((rule) => rule.callsSloppyWriter)
      : callsSloppyWriter(apply)
    : Object.values(parts).some(maySloppilyWrite)

/** Wraps a reducer so that it fails, and says what to write, if it changes a frozen state in place. */
export const refuseChanges =
  <S, C, R>(reduce: Reducer<S, C, R>, triesFirst: (command: C) => boolean): Reducer<S, C, R> =>
  (state, command, context) => {
    if (!isFrozenEntry()) return reduce(state, command, context)
    if ((triesFirst(command) || hasSloppyCode()) && changesInTrial(reduce, state, command, context))
      throw new TypeError(IN_PLACE)
    try {
      return reduce(state, command, context)
    } catch (cause) {
      if (context.after === undefined && lacksTimers(cause))
        throw new TypeError(NO_CLOCK, { cause })
      throw isFrozenError(cause) ? new TypeError(IN_PLACE, { cause }) : cause
    }
  }

const changesInTrial = <S, C, R>(
  reduce: Reducer<S, C, R>,
  ...[state, command, context]: Parameters<Reducer<S, C, R>>
): boolean =>
  writesTo(state, (view) =>
    reduce(view, copyState(command), withStamp({ ...context, run: {} }, context)),
  )
