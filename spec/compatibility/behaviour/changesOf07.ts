// How 0.7 differs from 0.6. The comparison must find these, which shows that it can find their like.
import type { Change } from './compare.ts'
import * as is from './excuses.ts'
import type { Line, Program, Step, Trace } from './program.ts'

const isOfView = ({ step }: Line): boolean =>
  step?.do === 'views' || (step?.do === 'stream' && step.via === 'state$')

const isOfStream = ({ step }: Line): boolean =>
  step?.do === 'views' || step?.do === 'stream' || step?.do === 'consume'

const isOperator = (step?: Step): boolean =>
  step !== undefined && 'via' in step && step.via === 'operator'

const restartAfterStop = ({ steps }: Program) =>
  steps.find(
    (step, i) =>
      step.do === 'restart' &&
      steps.slice(0, i).some((it) => it.do === 'operate' && it.via === 'stop' && it.on === step.on),
  )

const byStep = ({ step, item }: Line, { steps }: Program): number =>
  1_000 * steps.indexOf(step!) + (typeof item === 'number' ? item : item.charCodeAt(0))

/** Sorts each run of such lines within a frame. Lines of the same rank keep their order. */
function inAnyOrder(
  isInRun: (line: Line) => boolean,
  rankOf: (line: Line, program: Program) => number,
): Change['excuse'] {
  function sorted(trace: Trace, program: Program): Trace {
    let start = 0
    const ranked = trace.map((line, i) => {
      const last = trace[i - 1]
      if (!(last?.frame === line.frame && isInRun(last) && isInRun(line))) start = i
      return { line, start, rank: rankOf(line, program) }
    })
    return ranked.sort((a, b) => a.start - b.start || a.rank - b.rank).map(({ line }) => line)
  }
  return (old, next, program) => [sorted(old, program), sorted(next, program)]
}

export const BREAKS = {
  selectors: {
    name: 'selectors are stale when `apply` resolves',
    concerns: is.hasOver100Selectors,
    excuse: (old, next) => [old, is.withFreshSelectors(next)],
  },
  clock: {
    name: 'a query that reads the clock misses the command of another part',
    concerns: is.mayMissOtherPart,
    excuse: is.ignoring(is.isDayOfQuery),
  },
  marbles: {
    name: 'a redundant marble fails a true test',
    concerns: is.hasRedundantMarble,
    excuse: is.verdictBecomes('fails'),
  },
  order: {
    name: 'views have another order within a frame',
    concerns: () => true,
    excuse: inAnyOrder(isOfView, byStep),
  },
} satisfies Record<string, Change>

export const OTHER_CHANGES: readonly Change[] = [
  {
    name: 'an error of an operator comes after earlier results, and has the outcome of its stream',
    concerns: ({ steps }) => steps.some(isOperator),
    excuse: is.comparedUntil(
      (old) => old.find(({ event, step }) => event === 'fails' && isOperator(step))?.frame,
    ),
  },
  {
    name: '`restart$` starts a server whose node has been stopped',
    concerns: (program) => restartAfterStop(program) !== undefined,
    excuse: is.comparedUntil((_, program) => restartAfterStop(program)?.at),
  },
  {
    name: 'a marble test that fails runs on to its end',
    concerns: ({ claim }) => claim?.flaw === 'wrong column',
    excuse: (old, next) =>
      old.at(-1)?.event === 'fails' ? [old.slice(-1), next.slice(-1)] : [old, next],
  },
  {
    name: 'views have another place among the other streams of a frame',
    concerns: () => true,
    excuse: inAnyOrder(isOfStream, (line) => Number(isOfView(line))),
  },
  {
    name: 'at the end of a cluster, streams complete in another order',
    concerns: () => true,
    excuse: inAnyOrder(({ event }) => event === 'completes', byStep),
  },
]
