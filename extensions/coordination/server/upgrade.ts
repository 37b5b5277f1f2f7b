import {
  concatMap,
  debounceTime,
  EMPTY,
  exhaustMap,
  filter,
  map,
  merge,
  retry,
  startWith,
  takeUntil,
  takeWhile,
  timer,
  type BehaviorSubject,
  type Observable,
} from 'rxjs'
import { RULES } from '../protocol.ts'
import { submitTo, type CoordinationNode } from './node.ts'

/** Milliseconds before another attempt. */
const RETRY_DELAY = 1000

/**
 * Switches the machine to the latest rules, up to the third, that all members have. An earlier release would ignore the switch, so the
 * seal of the same number comes first. The highest one leads, which spares a new cluster the entries of the others.
 */
export function upgradeRules(
  node: CoordinationNode,
  inForce$: BehaviorSubject<number>,
): Observable<unknown> {
  const sealed = (level: number) => (node.seal?.(level) ?? EMPTY).pipe(map(() => level))
  const earlier = [RULES.second, RULES.first].filter((rules) => rules > inForce$.value)
  return merge(...[RULES.third, ...earlier].map(sealed)).pipe(
    takeWhile((rules) => rules < RULES.third, true),
    concatMap((rules) => switchTo(node, inForce$, rules)),
    retry({ delay: () => timer(RETRY_DELAY, node.scheduler) }),
  )
}

/** The level of the release that has brought the fourth rules. */
const LEVEL_OF_FOURTH = 5
/** A waiting call asks again within this many ms. One that was refused must not seal the cluster later. */
const REQUEST_LIFE = 1000

/**
 * Switches to the fourth rules whenever `wanted$` emits. Their seal also ends the way back to 0.5, and changes other
 * rules of the cluster. So only an application that uses them gets them.
 */
export const upgradeOnRequest = (
  node: CoordinationNode,
  inForce$: BehaviorSubject<number>,
  wanted$: Observable<unknown>,
): Observable<unknown> =>
  wanted$.pipe(
    exhaustMap(() =>
      (node.seal?.(LEVEL_OF_FOURTH) ?? EMPTY).pipe(
        concatMap(() => switchTo(node, inForce$, RULES.fourth)),
        retry({ delay: () => timer(RETRY_DELAY, node.scheduler) }),
        takeUntil(
          wanted$.pipe(
            startWith(true),
            debounceTime(REQUEST_LIFE, node.scheduler),
            filter(() => inForce$.value < RULES.fourth),
          ),
        ),
      ),
    ),
  )

const switchTo = (node: CoordinationNode, inForce$: Observable<number>, rules: number) =>
  submitTo(node, { type: 'upgrade', rules }).pipe(
    takeUntil(inForce$.pipe(filter((inForce) => inForce >= rules))),
  )
