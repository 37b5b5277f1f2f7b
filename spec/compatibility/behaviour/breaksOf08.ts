// How 0.8 broke programs of 0.7. The programs with jobs must find these, which shows that they can find their like.
import { isFault, type Line, type Program, type Step, type Trace } from './program.ts'

interface Break {
  readonly name: string
  readonly concerns: (program: Program) => boolean
  readonly shows: (old: Trace, next: Trace) => boolean
}

const isSince08 = (step: Step): boolean =>
  step.do === 'expire' || step.do === 'reconnect' || (step.do === 'note' && step.via === 'operator')

/** Release 0.7 ignores `behavesLike`, which only moves the columns of a marble test. */
export const runsOn07 = ({ time, options, steps }: Program): boolean =>
  (time !== 'marbles' || options.behavesLike === undefined) && !steps.some(isSince08)

const has =
  (isIt: (step: Step) => boolean) =>
  ({ steps }: Program): boolean =>
    steps.some(isIt)

const hasMore =
  (isSymptom: (line: Line) => boolean) =>
  (old: Trace, next: Trace): boolean =>
    next.filter(isSymptom).length > old.filter(isSymptom).length

export const BREAKS_OF_08: readonly Break[] = [
  {
    name: 'a refused command is repeated as the next user',
    concerns: has((step) => step.do === 'login' && step.user === 'bob'),
    shows: hasMore(({ event, value }) => event === 'runs as' && value === 'bob'),
  },
  {
    name: 'refusals are slow with fresh tokens',
    concerns: has((step) => step.do === 'note' && step.texts.includes('forbidden')),
    shows: hasMore(({ step, event }) => step?.do === 'note' && event === 'is slow'),
  },
  {
    name: 'a blocked producer keeps its job from idle workers',
    concerns: has((step) => step.do === 'blocked'),
    shows: hasMore(({ step, event }) => step?.do === 'addJobs' && event === 'is slow'),
  },
  {
    name: 'an enqueued job stalls in a marble test',
    concerns: (program) => program.time === 'marbles' && !program.steps.some(isFault),
    shows: (old, next) => hasMore(({ event }) => event === 'starts')(next, old),
  },
  {
    name: "a `hot()` of the user's own fails a true test",
    concerns: has((step) => step.do === 'lead'),
    shows: hasMore(({ item, event }) => item === 'the test' && event === 'fails'),
  },
  {
    name: 'a worker behind `concat` is called unsubscribed',
    concerns: has((step) => step.do === 'work' && step.after !== undefined),
    shows: hasMore(({ item }) => item === 'never-subscribed'),
  },
]
