import {
  concatMap,
  debounceTime,
  defer,
  EMPTY,
  exhaustMap,
  filter,
  map,
  merge,
  mergeWith,
  retry,
  startWith,
  switchMap,
  take,
  takeUntil,
  takeWhile,
  timer,
  type BehaviorSubject,
  type Observable,
} from 'rxjs'
import { heapBytes } from 'rxraft/internal'
import { isVirtual } from '../ambient.ts'
import { levelOf, RULES, type Command } from '../protocol.ts'
import { ignoreError, submitTo, type CoordinationNode } from './node.ts'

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
  if (allows(node, RULES.fifth)) return upgradeAtLevel(node, inForce$)
  const sealed = (level: number) => (node.seal?.(level) ?? EMPTY).pipe(map(() => level))
  const earlier = [RULES.second, RULES.first].filter((rules) => rules > inForce$.value)
  return merge(...[RULES.third, ...earlier].map(sealed)).pipe(
    takeWhile((rules) => rules < RULES.third, true),
    concatMap((rules) => switchTo(node, inForce$, rules)),
    retryLater(node),
    mergeWith(upgradeAtLevel(node, inForce$)),
  )
}

/** A waiting call asks again within this many ms. One that was refused must not seal the cluster later. */
const REQUEST_LIFE = 1000

/**
 * Switches to the fourth or later rules whenever `wanted$` emits. Their seal also ends the way back to the release before, and changes other
 * rules of the cluster. So only an application that uses them gets them.
 */
export const upgradeOnRequest = (
  node: CoordinationNode,
  inForce$: BehaviorSubject<number>,
  wanted$: Observable<unknown>,
  rules: number = RULES.fourth,
): Observable<unknown> =>
  wanted$.pipe(
    exhaustMap(() =>
      (node.seal?.(levelOf(rules)) ?? EMPTY).pipe(
        concatMap(() => switchTo(node, inForce$, rules)),
        retryLater(node),
        takeUntil(
          wanted$.pipe(
            startWith(true),
            debounceTime(REQUEST_LIFE, node.scheduler),
            filter(() => inForce$.value < rules),
          ),
        ),
      ),
    ),
  )

const allows = ({ tools }: CoordinationNode, rules: number): boolean =>
  (tools?.level?.() ?? 0) >= levelOf(rules)

/** Never asks for the seal, so an upgraded cluster keeps its way back. */
const whenAllowed = (node: CoordinationNode, rules: number): Observable<unknown> =>
  (node.tools?.steps$ ?? EMPTY).pipe(
    startWith(undefined),
    filter(() => allows(node, rules)),
    take(1),
  )

const retryLater = ({ scheduler }: CoordinationNode) =>
  retry({ delay: () => timer(RETRY_DELAY, scheduler) })

const upgradeAtLevel = (node: CoordinationNode, inForce$: Observable<number>) =>
  merge(
    whenAllowed(node, RULES.fifth).pipe(
      filter(() => !allows(node, RULES.sixth)),
      map(() => RULES.fifth),
    ),
    whenAllowed(node, RULES.sixth).pipe(map(() => RULES.sixth)),
  ).pipe(concatMap((rules) => switchTo(node, inForce$, rules).pipe(retryLater(node))))

/** Tells the machine how large the heap of this server is, and again when the members change. */
export const reportHeap = (node: CoordinationNode): Observable<unknown> =>
  whenAllowed(node, RULES.fifth).pipe(
    concatMap(() => node.members$ ?? EMPTY),
    filter(() => heapOf(node) !== undefined),
    switchMap(() => submitUpgrade(node, RULES.fifth).pipe(retryLater(node))),
  )

/** A test in virtual time must do the same on every host. */
function heapOf({ id, scheduler, members$ }: CoordinationNode): Command<'upgrade'>['heap'] {
  const bytes = isVirtual(scheduler) ? Infinity : Math.floor(heapBytes())
  let members: string[] = []
  ignoreError(members$)
    .subscribe(({ voters, learners }) => (members = [...voters, ...learners]))
    .unsubscribe()
  return bytes < Infinity && members.includes(id) ? { server: id, bytes, members } : undefined
}

const submitUpgrade = (node: CoordinationNode, rules: number) =>
  defer(() => {
    const heap = rules >= RULES.fifth && heapOf(node)
    return submitTo(node, { type: 'upgrade', rules, ...(heap && { heap }) })
  })

const switchTo = (node: CoordinationNode, inForce$: Observable<number>, rules: number) =>
  submitUpgrade(node, rules).pipe(takeUntil(inForce$.pipe(filter((inForce) => inForce >= rules))))
