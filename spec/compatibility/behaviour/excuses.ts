// What the lists of changes have in common.
import type { Change } from './compare.ts'
import { redundantFaults } from './faults.ts'
import { isCombined, type Line, type Program, type Trace } from './program.ts'

type Excuse = Change['excuse']

/** Leaves these lines out of both traces. */
export const ignoring =
  (isIgnored: (line: Line, program: Program) => boolean): Excuse =>
  (old, next, program) => [
    old.filter((line) => !isIgnored(line, program)),
    next.filter((line) => !isIgnored(line, program)),
  ]

/** For a change that moves all that follows it: compares only the frames before the first one that it can affect. */
export const comparedUntil =
  (find: (old: Trace, program: Program) => number | undefined): Excuse =>
  (old, next, program) => {
    const end = find(old, program) ?? Infinity
    return ignoring(({ frame }) => frame >= end)(old, next, program)
  }

/** Accepts that a marble test has this verdict in the new release, whichever it had in the old one. */
export const verdictBecomes =
  (verdict: 'passes' | 'fails'): Excuse =>
  (old, next) => [next.at(-1)?.event === verdict ? old.with(-1, next.at(-1)!) : old, next]

/** Compares the frames before the end, and accepts a test that passes only in the new release. */
export const outlasting: Excuse = (old, next, program) =>
  verdictBecomes('passes')(...comparedUntil(() => program.end)(old, next, program), program)

/** The same trace, in which no selector is stale. */
export const withFreshSelectors = (trace: Trace): Trace =>
  trace.map((line) => (line.event === 'finds stale selectors' ? { ...line, value: 0 } : line))

export const hasOver100Selectors = ({ time, steps }: Program): boolean =>
  time === 'busy' &&
  steps.reduce((sum, it) => sum + (it.do === 'views' && it.via !== 'liveQuery' ? it.count : 0), 0) >
    100

export const hasRedundantMarble = (program: Program): boolean =>
  program.time === 'marbles' && redundantFaults(program).length > 0

export const mayMissOtherPart = (program: Program): boolean =>
  isCombined(program) && program.options.pureQueries !== true

/** A line of a live query that shows nothing but the clock. */
export const isDayOfQuery = ({ step, event }: Line): boolean =>
  step?.do === 'views' && step.via === 'liveQuery' && ['emits a day', 'show days'].includes(event)
