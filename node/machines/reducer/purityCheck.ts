import { ImpureReducer } from '../../../lib/protocol/errors.ts'
import type { Reporting } from '../../notices/notices.ts'
import { encodeOutline } from '../../../lib/codec/statePieces.ts'
import { isInProduction } from '../../../lib/support/production.ts'
import type { ApplyContext } from '../../../lib/types/machine.ts'
import { withStamp } from './clock.ts'
import { freeze, isFrozenError } from './freeze.ts'
import { isSmall } from './isSmall.ts'
import type { Reducer } from './reducer.ts'

/** Checks this many runs of commands after a start, and then every hundredth. */
export const FIRST_RUNS = 100

/** Wraps a reducer so that it throws, warns or does nothing if it is not pure, as the option `strict` says. */
export function createPurityCheck<S, C, R>({
  strict: isStrict,
  notices,
}: PurityCheckOptions): (reduce: Reducer<S, C, R>) => Reducer<S, C, R> {
  if (isStrict === true) return throwIfImpure
  if (isStrict === false || isInProduction()) return (reduce) => reduce
  return (reduce) => warnIfImpure(reduce, notices)
}

export interface PurityCheckOptions extends Reporting {
  readonly strict: boolean | undefined
}

/**
 * Warns once if the reducer changes its state or command in place. Checks only the first command of a run, because
 * later ones may change what it has made. Does not check large states, which would take too long.
 */
function warnIfImpure<S, C, R>(
  reduce: Reducer<S, C, R>,
  notices: Reporting['notices'],
): Reducer<S, C, R> {
  const isFirst = detectFirstOfRun()
  let isOver = false
  let runs = 0
  return (state, command, context) => {
    const isChecked = !isOver && isFirst(context) && notices.isObserved
    const isDue = isChecked && (++runs <= FIRST_RUNS || runs % 100 === 0)
    if (!isDue) return reduce(state, command, context)
    const before = encodeForComparison([state, command], isSmall)
    isOver = before === undefined
    try {
      return reduce(state, command, context)
    } finally {
      if (!isOver && !isSame(before, encodeForComparison([state, command]))) {
        isOver = true
        const { code, message } = new ImpureReducer('mutates', context.index, command)
        notices.report(code, message)
      }
    }
  }
}

/**
 * Throws `ImpureReducer` if the reducer changes its state or command in place, or returns something else the second
 * time. Freezes the state, and applies the first command of each run twice.
 */
function throwIfImpure<S, C, R>(reduce: Reducer<S, C, R>): Reducer<S, C, R> {
  const isFirst = detectFirstOfRun()
  return (state, command, context) => {
    freeze(command)
    const impure = (how: 'mutates' | 'differs', cause?: unknown): ImpureReducer =>
      new ImpureReducer(how, context.index, command, cause)
    const apply = (own: ApplyContext): readonly [S, R] => {
      try {
        return reduce(state, command, own)
      } catch (error) {
        throw isFrozenError(error) ? impure('mutates', error) : error
      }
    }
    if (!isFirst(context)) return apply(context)
    freeze(state)
    const before = encodeForComparison([state, command])
    const made = apply(context)
    if (!isSame(before, encodeForComparison([state, command]))) throw impure('mutates')
    if (
      !isSame(
        encodeForComparison(made),
        encodeForComparison(apply(withStamp({ ...context, run: {} }, context))),
      )
    )
      throw impure('differs')
    return made
  }
}

/** Returns a function that tells whether a command is the first of its run: see `ApplyContext`. */
function detectFirstOfRun(): (context: ApplyContext) => boolean {
  let latest: object | undefined
  return ({ run }) => {
    const isFirst = run !== latest
    latest = run
    return isFirst
  }
}

type EncodedValue = Uint8Array | undefined

/** Returns `undefined` for a value that is not `isWanted`, or that cannot be encoded: a getter may throw. */
export function encodeForComparison(
  value: unknown,
  isWanted = (_: unknown): boolean => true,
): EncodedValue {
  try {
    return isWanted(value) ? encodeOutline(value) : undefined
  } catch {
    return undefined
  }
}

export const isSame = (a: EncodedValue, b: EncodedValue): boolean =>
  a?.length === b?.length && (a?.every((byte, i) => byte === b?.[i]) ?? true)
