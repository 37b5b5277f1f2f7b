import {
  concatMap,
  EMPTY,
  filter,
  map,
  merge,
  retry,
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
 * Switches the machine to the latest rules that all members have. An earlier release would ignore the switch, so the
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
    concatMap((rules) =>
      submitTo(node, { type: 'upgrade', rules }).pipe(
        takeUntil(inForce$.pipe(filter((inForce) => inForce >= rules))),
      ),
    ),
    retry({ delay: () => timer(RETRY_DELAY, node.scheduler) }),
  )
}
