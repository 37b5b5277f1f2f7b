import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import { isInProduction } from '../../../lib/support/production.ts'
import type { Application } from './application.ts'
import { findObject } from './findObject.ts'
import { isSmall } from './isSmall.ts'
import { encodeForComparison, FIRST_RUNS, isSame, type PurityCheckOptions } from './purityCheck.ts'

/** The check watches this many commands and results of a batch, and as many results of queries. */
const WATCHED_RESULTS = 8

/** Of each, it watches this many objects. */
const WATCHED_OBJECTS = 32

type Checked<Q, A> = Pick<Application<Q, A>, 'apply' | 'query'>

/**
 * Wraps `apply` and `query` in development. Warns once if the state changes between two batches: results share objects
 * with it, so a caller that changes one changes this server alone. Takes samples of small states, unless it is `strict`.
 */
export function checkMutations<Q, A>(
  application: Checked<Q, A> & Pick<Application<Q, A>, 'view'>,
  { strict, notices }: PurityCheckOptions,
): Checked<Q, A> & { readonly forgetState?: () => void } {
  if (!(strict ?? !isInProduction())) return application
  let watches: (Watch | undefined)[] = []
  let [batches, queries] = [0, 0]
  let hasWarned = false
  const isDue = (count: number): boolean =>
    !hasWarned &&
    notices.isObserved &&
    (strict === true || count <= FIRST_RUNS || count % 100 === 0)
  return {
    forgetState: () => void (watches = []),
    apply(batch) {
      if (watches.some((hasChanged) => hasChanged?.())) {
        hasWarned = true
        const message =
          `the state changed outside \`apply\` before entry ${batch.index}, so this server may differ from the others: ` +
          'copy a result, a command or a state before you change it'
        notices.report('state-changed', message)
      }
      // They would keep alive the rows that the batch replaces.
      watches = []
      const applied = application.apply(batch)
      watches = isDue(++batches) ? [watch(application.view.state, applied, strict)] : []
      return applied
    },
    query(query) {
      const result = application.query(query)
      const isWatched = typeof result === 'object' && watches.length <= WATCHED_RESULTS
      if (isWatched && isDue(++queries)) watches.push(watchResult(application.view.state, result))
      return result
    },
  }
}

/** Tells whether a value has changed. */
type Watch = () => boolean

const watch = (state: unknown, { results }: AppliedBatch, isStrict = false): Watch | undefined =>
  watchValue(state, isStrict) ?? watchResult(state, results.slice(-WATCHED_RESULTS))

/** Returns `undefined` for a value that is too large, or that cannot be encoded. */
function watchValue(value: unknown, hasAnySize = false): Watch | undefined {
  const before = encodeForComparison(value, hasAnySize ? undefined : isSmall)
  return before && (() => !isSame(before, encodeForComparison(value)))
}

/** Only a changed object of the state counts: a caller may sort a new list of its rows. */
function watchResult(state: unknown, result: unknown): Watch | undefined {
  const hasChanged = watchValue(result)
  if (hasChanged === undefined) return undefined
  const parts = new Map<object, Watch | undefined>()
  findObject(result, (part) => parts.set(part, watchValue(part)).size >= WATCHED_OBJECTS)
  return () =>
    hasChanged() && findObject(state, (part) => parts.get(part)?.() === true) !== undefined
}
