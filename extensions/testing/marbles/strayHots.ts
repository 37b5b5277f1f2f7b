// Tells a `hot()` that was drawn as a fault from the other ones that nobody subscribes to.
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { Millis, NodeId } from '../../../lib/protocol/types.ts'
import { isIdle, type Conditions } from './conditions.ts'
import { marblesOf, type Marble } from './drawings.ts'
import type { StreamName } from './inputChecks.ts'
import type { MarbleTest } from './marbleTest.ts'

/** The error for a `hot()` without a subscriber, whose marbles fit an input that no cluster has. */
export function strayHot(test: MarbleTest, atEnd: Conditions, end: Millis): Error | undefined {
  const { ids } = atEnd
  const lacks = (name: StreamName): boolean => !test.clusters.some(({ inputs }) => name in inputs)
  const unused = test.unusedHots.map((hot) => marblesOf(hot)!)
  const isId = (value: unknown): boolean => ids.includes(value as NodeId)

  const inputFor = (marbles: readonly Marble[]): string | undefined => {
    if (marbles.every(([, value]) => areLists(value ?? [], isId)))
      return lacks('partitions$') && lacks('cuts$') && marbles.some(([, it]) => hasItems(it))
        ? 'partitions$ or cuts$'
        : undefined
    if (!marbles.every(([, value]) => isId(value))) return undefined
    if (lacks('crash$')) {
      const hasTwin = unused.some((it) => it !== marbles && isRestartOf(it, marbles))
      return hasTwin || !lacks('restart$') || couldCrash(marbles, ids) ? 'crash$' : undefined
    }
    const findsDown = ([at, value]: Marble): boolean =>
      !isIdle({ name: 'restart$', at, value }, atEnd) &&
      atEnd.faults.some((it) => it.name === 'crash$' && it.value === value && it.at < at)
    return lacks('restart$') && marbles.some(findsDown) ? 'restart$' : undefined
  }

  for (const marbles of unused) {
    const [at = Infinity, value] = marbles.find(([, it]) => hasItems(it)) ?? []
    const input = at < end ? inputFor(marbles) : undefined
    if (input === undefined) continue
    const expected = `given to the cluster as ${input}. If it is no fault, remove it, draw values that name no server, or assert with expectSubscriptions that nobody subscribes`
    const name = `the hot() that emits ${JSON.stringify(value)} at ${at} ms`
    return new ConfigError(name, 'unused', expected)
  }
  return undefined
}

const hasItems = (value: unknown): boolean =>
  (typeof value === 'string' || Array.isArray(value)) && value.length > 0

const areLists = (value: unknown, isId: (value: unknown) => boolean): boolean =>
  Array.isArray(value) && value.every((it) => Array.isArray(it) && it.length > 0 && it.every(isId))

/** Whether `later` names the servers of `earlier` in the same order, each in a later column. */
export const isRestartOf = (later: readonly Marble[], earlier: readonly Marble[]): boolean =>
  later.length === earlier.length &&
  later.every(([at, id], i) => id === earlier[i]![1] && at > earlier[i]![0])

/** Letters such as `a-b-c` are the usual values of RxJS, too. Without restarts, nobody would crash servers like that. */
function couldCrash(marbles: readonly Marble[], ids: readonly NodeId[]): boolean {
  const named = new Set(marbles.map(([, id]) => id)).size
  const isGroup = marbles.every(([at]) => at === marbles[0]![0])
  return named === marbles.length && named < (isGroup ? Math.max(ids.length, 2) : ids.length / 2)
}
