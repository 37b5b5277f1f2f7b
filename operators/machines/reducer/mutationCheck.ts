import type { AppliedBatch } from '../../../lib/events.ts'
import { isInProduction } from '../../support/production.ts'
import type { Application } from './application.ts'
import { findObject } from './findObject.ts'
import { isSmall } from './isSmall.ts'
import { encodeForComparison, FIRST_RUNS, isSame, type PurityCheckOptions } from './purityCheck.ts'

/** Of a large state, the check watches this many commands and results of a batch. */
const WATCHED_RESULTS = 8

/**
 * Wraps `apply` in development. Warns once if the state changes between two batches: results share objects with it, so
 * a subscriber that changes one changes this server alone.
 */
export function checkMutations(
  application: Pick<Application<never, unknown>, 'apply' | 'view'>,
  { strict, notices }: PurityCheckOptions,
): Application<never, unknown>['apply'] {
  if (!(strict ?? !isInProduction())) return application.apply
  let hasChanged: (() => boolean) | undefined
  let batches = 0
  let hasWarned = false
  return (batch, ...rest) => {
    if (hasChanged?.() === true) {
      hasWarned = true
      const message =
        `the state changed outside \`apply\` before entry ${batch.index}, so this server may differ from the others: ` +
        'copy a result, a command or a state before you change it'
      notices.report('state-changed', message)
    }
    const applied = application.apply(batch, ...rest)
    const isDue =
      !hasWarned && notices.isObserved && (++batches <= FIRST_RUNS || batches % 100 === 0)
    hasChanged = isDue ? watch(application.view.state, applied) : undefined
    return applied
  }
}

function watch(state: unknown, { results }: AppliedBatch): (() => boolean) | undefined {
  const ofState = watchValue(state)
  if (ofState !== undefined) return ofState
  const latest = results.slice(-WATCHED_RESULTS)
  const ofResults = watchValue(latest)
  return ofResults && (() => ofResults() && sharesObjects(state, latest))
}

/** Returns `undefined` for a value that is too large, or that cannot be encoded. */
function watchValue(value: unknown): (() => boolean) | undefined {
  const before = encodeForComparison(value, isSmall)
  return before && (() => !isSame(before, encodeForComparison(value)))
}

function sharesObjects(state: unknown, results: unknown): boolean {
  const objects = new Set<object>()
  findObject(results, (object) => {
    objects.add(object)
    return false
  })
  return findObject(state, (object) => objects.has(object)) !== undefined
}
