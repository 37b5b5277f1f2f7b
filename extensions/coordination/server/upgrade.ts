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
import type { Command } from '../protocol.ts'
import {
  allows,
  levelOf,
  SETS_AT_FIRST_USE,
  SETS_WITH_LEVEL,
  SINCE,
  type RuleSet,
} from '../rules.ts'
import { ignoreError, submitTo, type CoordinationNode } from './node.ts'

/** Milliseconds before another attempt. */
const RETRY_DELAY = 1000

/**
 * Switches the machine to the latest of `SETS_AT_FIRST_USE` that all members have. An earlier release would ignore the switch, so the
 * seal of its level comes first. The highest one leads, which spares a new cluster the entries of the others.
 */
export function upgradeRules(
  node: CoordinationNode,
  inForce$: BehaviorSubject<number>,
): Observable<unknown> {
  if (hasLevelOf(node, SETS_WITH_LEVEL[0])) return upgradeAtLevel(node, inForce$)
  const sealed = (set: RuleSet) => (node.seal?.(levelOf(set)) ?? EMPTY).pipe(map(() => set))
  const [highest] = SETS_AT_FIRST_USE
  const wanted = SETS_AT_FIRST_USE.filter((set) => set === highest || set > inForce$.value)
  return merge(...wanted.map(sealed)).pipe(
    takeWhile((rules) => rules < highest, true),
    concatMap((rules) => switchTo(node, inForce$, rules)),
    retryLater(node),
    mergeWith(upgradeAtLevel(node, inForce$)),
  )
}

/** A waiting call asks again within this many ms. One that was refused must not seal the cluster later. */
const REQUEST_LIFE = 1000

/**
 * Switches to one of `SETS_ON_REQUEST` whenever `wanted$` emits. Its seal also ends the way back to the release before, and changes other
 * rules of the cluster. So only an application that uses the set gets it.
 */
export const upgradeOnRequest = (
  node: CoordinationNode,
  inForce$: BehaviorSubject<number>,
  wanted$: Observable<unknown>,
  rules: RuleSet,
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

const hasLevelOf = ({ tools }: CoordinationNode, rules: RuleSet): boolean =>
  tools.level() >= levelOf(rules)

/** Never asks for the seal, so an upgraded cluster keeps its way back. */
const whenAllowed = (node: CoordinationNode, rules: RuleSet): Observable<unknown> =>
  node.tools.steps$.pipe(
    startWith(undefined),
    filter(() => hasLevelOf(node, rules)),
    take(1),
  )

const retryLater = ({ scheduler }: CoordinationNode) =>
  retry({ delay: () => timer(RETRY_DELAY, scheduler) })

const upgradeAtLevel = (node: CoordinationNode, inForce$: Observable<number>) =>
  merge(
    ...SETS_WITH_LEVEL.map((set) =>
      whenAllowed(node, set).pipe(
        filter(() => !SETS_WITH_LEVEL.some((later) => later > set && hasLevelOf(node, later))),
        map(() => set),
      ),
    ),
  ).pipe(concatMap((rules) => switchTo(node, inForce$, rules).pipe(retryLater(node))))

/** Tells the machine how large the heap of this server is, and again when the members change. */
export const reportHeap = (node: CoordinationNode): Observable<unknown> =>
  whenAllowed(node, SINCE.scheduleMemory).pipe(
    concatMap(() => node.members$ ?? EMPTY),
    filter(() => heapOf(node) !== undefined),
    switchMap(() => submitUpgrade(node, SINCE.scheduleMemory).pipe(retryLater(node))),
  )

/** A test in virtual time must do the same on every host. */
function heapOf(node: CoordinationNode): Command<'upgrade'>['heap'] {
  const { id, members$ } = node
  const bytes = isVirtual(node) ? Infinity : Math.floor(heapBytes())
  let members: string[] = []
  ignoreError(members$)
    .subscribe(({ voters, learners }) => (members = [...voters, ...learners]))
    .unsubscribe()
  return bytes < Infinity && members.includes(id) ? { server: id, bytes, members } : undefined
}

const submitUpgrade = (node: CoordinationNode, rules: RuleSet) =>
  defer(() => {
    const heap = allows(rules, 'scheduleMemory') && heapOf(node)
    return submitTo(node, { type: 'upgrade', rules, ...(heap && { heap }) })
  })

const switchTo = (node: CoordinationNode, inForce$: Observable<number>, rules: RuleSet) =>
  submitUpgrade(node, rules).pipe(takeUntil(inForce$.pipe(filter((inForce) => inForce >= rules))))
