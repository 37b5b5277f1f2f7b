import type { Release } from '../../../tools/rig/released.ts'
import type { Change } from './compare.ts'
import * as is from './excuses.ts'
import type { Program, Trace } from './program.ts'

/** The wrong results of a release that this tree corrects. Each has a line in the changelog. */
export const CORRECTIONS: Partial<Record<Release, readonly Change[]>> = {
  '0.7': [
    {
      name: 'no selector is stale when a call has its result',
      concerns: is.hasOver100Selectors,
      excuse: (old, next) => [is.withFreshSelectors(old), next],
    },
    {
      name: 'a query that reads the clock runs after the command of another part',
      concerns: is.mayMissOtherPart,
      excuse: is.ignoring(is.isDayOfQuery),
    },
    {
      name: 'a true test passes with a redundant marble',
      concerns: (program) =>
        is.hasRedundantMarble(program) && program.claim?.flaw !== 'wrong column',
      excuse: is.verdictBecomes('passes'),
    },
    {
      name: 'a leader that lives says so in the log, so that no consumer crawls after it',
      concerns: ({ cluster, steps }) =>
        cluster === 'productionCluster' && steps.some((step) => step.do === 'consume'),
      excuse: is.comparedUntil(laterStepDown),
    },
  ],
  '0.8': [
    {
      name: 'a `hot()` without a subscriber fails no test',
      concerns: ({ claim }) => claim?.flaw === 'unused crash$',
      excuse: is.verdictBecomes('passes'),
    },
    {
      name: 'without `behavesLike`, a cluster stops at its end, also if a diagram outlasts that',
      concerns: ({ claim }) => claim?.flaw === 'early end',
      excuse: is.outlasting,
    },
  ],
}

/** The first frame in which a later leader than the first ends its term, or begins to stop, without a crash. */
function laterStepDown(old: Trace, { steps }: Program): number {
  const changes = old.filter(({ item }) => item === 'leaders$')
  const frames = changes.slice(1).flatMap(({ frame, value }, i) => {
    const former = [...String(changes[i]!.value)].find((id) => !String(value).includes(id))
    const isFirstLeader = changes.slice(0, i + 1).filter((it) => it.value !== '').length <= 1
    const own = steps.filter((step) => 'on' in step && step.on === former && step.at <= frame)
    if (own.some((step) => step.do === 'crash' && step.at === frame)) return []
    const stop = own.find((step) => step.do === 'operate' && step.via === 'stop')
    return former === undefined || isFirstLeader ? [] : [stop?.at ?? frame]
  })
  return Math.min(...frames)
}
